/**
 * BullMQ and ioredis are optional dependencies. Callers wrap the `import()` of a module that needs
 * them in `needingBullMq`, which turns their absence into an error with a hint.
 */
import { HarnessError } from "../../../harness/support/errors.ts";

export function needingBullMq<Module>(loading: Promise<Module>): Promise<Module> {
  return loading.catch((cause: unknown) => {
    if (!/Cannot find (package|module) '(bullmq|ioredis)'/.test(String(cause))) throw cause;
    const hint = "Install them with npm install --include=optional.";
    throw new HarnessError("NO_QUEUE", "--queue needs the packages bullmq and ioredis", {
      hint,
      cause,
    });
  });
}
