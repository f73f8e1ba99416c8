/**
 * BullMQ needs ioredis, an optional dependency. Callers wrap the `import()` of a module that uses
 * either in `needingBullMq`, which turns its absence into an error with a hint.
 */
import { HarnessError } from "../../../harness/support/errors.ts";

export function needingBullMq<Module>(loading: Promise<Module>): Promise<Module> {
  return loading.catch((cause: unknown) => {
    if (!/Cannot find (package|module) 'ioredis'/.test(String(cause))) throw cause;
    const hint = "Install it with npm install --include=optional.";
    throw new HarnessError("NO_QUEUE", "--queue needs the package ioredis", {
      hint,
      cause,
    });
  });
}
