/**
 * A copy for a hot path to read. On Node 20, an object literal that starts with a spread gets a
 * hidden class of its own, and code that has seen five of those reads every field by a slow lookup.
 * Copies with the same fields in the same order share one class.
 */
export function reshaped<Value extends object>(value: Value): Value {
  return Object.assign({}, value);
}
