/** How the read-back of a request file records why writes are missing. The checker reads these. */

/** Starts the error of a read that could not show a write, even if that write is stored. */
export const UNREADABLE = "UNREADABLE: ";

/** A `read` of this key finds nothing if a write made after the faults did not appear either. */
export const NEW_WRITE_KEY = "new write";
