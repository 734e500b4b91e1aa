// The month's end in Chinese. month-en.js has the same keys.
export const zh = {};
