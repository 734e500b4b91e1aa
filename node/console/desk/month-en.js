// The month's end in English. month-zh.js has the same keys.
export const en = {};
