/** The C library's `localtime`. The guest's time zone is UTC, so that hosts cannot differ. */

const DAY: i64 = 86_400;

/** Fills the fields of `struct tm` that SQLite reads. It asks only for the years 1970 to 2037. */
export function _localtime_js(seconds: i64, tm: usize): void {
  const ofDay = <i32>(seconds % DAY);
  let days = <i32>(seconds / DAY);
  let year = 1970;
  let month = 0;
  while (days >= daysIn(year, month)) {
    days -= daysIn(year, month);
    month = (month + 1) % 12;
    if (month == 0) year++;
  }
  store<i32>(tm, ofDay % 60, 0);
  store<i32>(tm, (ofDay / 60) % 60, 4);
  store<i32>(tm, ofDay / 3_600, 8);
  store<i32>(tm, days + 1, 12);
  store<i32>(tm, month, 16);
  store<i32>(tm, year - 1900, 20);
}

function daysIn(year: i32, month: i32): i32 {
  if (month == 1) return year % 4 == 0 ? 29 : 28;
  return month == 3 || month == 5 || month == 8 || month == 10 ? 30 : 31;
}
