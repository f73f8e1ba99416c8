/**
 * V8's flags for Faultline's own processes. A small young generation shortens collections, and a
 * killed process has less memory to free before its sockets close. Code is compiled eagerly and
 * kept, so that a takeover does not wait for the compiler.
 */
export const V8_FLAGS = ["--max-semi-space-size=2", "--no-lazy", "--no-flush-bytecode"] as const;
