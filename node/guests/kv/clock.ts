/**
 * Guest time: the machine's time of the current entry. After a boot it continues from the last time
 * in the log.
 */
import { now, wall } from "../abi";
import { header } from "./layout";

/** In microseconds, and constant within an entry. */
export function guestTime(): i64 {
  if (header().isTimeRead) return header().time;
  header().isTimeRead = 1;
  header().time = now() + header().timeShift;
  return header().time;
}

/**
 * Guest time minus wall time, which converts an absolute time to a deadline. Constant within an
 * entry.
 */
export function sinceUnix(): i64 {
  return guestTime() - wall();
}

/** After a replay, which read the time of the last record. */
export function startClock(): void {
  header().timeShift = header().loggedTime - now();
}

/** The next entry may have another time. */
@inline
export function forgetTime(): void {
  header().isTimeRead = 0;
}
