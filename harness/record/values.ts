/** The plain values that every part of a record uses. */

/** Whole microseconds since the start of the run. */
export type Micros = number;

export type Json = string | number | boolean | null | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [key: string]: Json;
}
