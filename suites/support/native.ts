/** For tests that mount a volume. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { requireMountTools } from "../../harness/bed/process/mount-tools.ts";
import { messageOf } from "../../harness/support/errors.ts";

/** Options for `t.test`. With FAULTLINE_REQUIRE_TOOLS=1 a missing tool fails the test. */
export function needsMount(): { skip: string | false; timeout: number } {
  let skip: string | false = false;
  try {
    requireMountTools(process.env);
  } catch (error: unknown) {
    if (process.env["FAULTLINE_REQUIRE_TOOLS"] !== "1") skip = messageOf(error);
  }
  return { skip, timeout: 180_000 };
}

/** The loop devices that are attached to a sandbox's disk. */
export function sandboxLoops(): readonly string[] {
  return readdirSync("/sys/block").filter((name) => {
    const file = `/sys/block/${name}/loop/backing_file`;
    return existsSync(file) && /\/disk\b/.test(readUnlessGone(file));
  });
}

function readUnlessGone(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
