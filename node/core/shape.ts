/**
 * Keeps objects that every step reads fast in V8.
 *
 * On Node 20, an object literal that starts with a spread gets a hidden class of its own. Code that
 * has seen five of those reads every field by a slow lookup. Callers pass such an object through
 * `reshaped` before they store it.
 */

/** Returns a copy. Copies with the same fields in the same order share one hidden class. */
export function reshaped<Value extends object>(value: Value): Value {
  return Object.assign({}, value);
}
