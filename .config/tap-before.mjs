/** Builds before `npx tap`. `faultline suite` also starts tap, but is itself running from dist/. */
if (process.env.FAULTLINE_OUT === undefined) await import("./build.mjs");
