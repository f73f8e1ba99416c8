/** Builds before `npx tap`. `faultline suite` also starts tap, but is itself running from dist/. */

// The compiler does not start under tap's module hooks.
process.env.NODE_OPTIONS = "";
if (process.env.FAULTLINE_OUT === undefined) await import("./build.mjs");
