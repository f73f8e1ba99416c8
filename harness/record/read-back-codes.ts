/**
 * Codes in a history that say why writes are missing. They come from the final reads of a request
 * file: a user's `.http` file that writes to an application and reads the writes back. Checkers
 * depend on them only in a record before 0.12.0, which has no `details.answers`.
 */

/** Starts the error of a read that could not show a write, even if that write is stored. */
export const UNREADABLE = "UNREADABLE: ";

/** Starts the error of a read that keeps failing, although a newer write can be read. */
export const DESTROYED = "DESTROYED: ";

/** A `read` of this key finds nothing if a write made after the faults did not appear either. */
export const NEW_WRITE_KEY = "new write";

/**
 * A `read` of this key fails if the application acknowledges writes again, but still cannot serve
 * the read. Its error describes that, and starts with `UNREADABLE` if the load may be the cause.
 */
export const FAILING_READ_KEY = "failing read";
