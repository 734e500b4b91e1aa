// 月结: the month's end.
export { monthsPage as monthPage } from '../months.js';
