import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Test } from "tap";
import { userProject } from "../../../support/servers.ts";

/**
 * A user's project with the mock's adapter as `mock.ts` and a scenario as `case.json`.
 * @param overrides source text of fields that replace the adapter's
 */
export function mockProject(t: Test, scenario: object, overrides = ""): string {
  const cwd = userProject(t);
  const adapter = JSON.stringify(new URL("adapter.js", import.meta.url).href);
  const source = `import type { Adapter } from "faultline";
    import { mock } from ${adapter};
    export default { ...mock, ${overrides} } satisfies Adapter;`;
  writeFileSync(join(cwd, "mock.ts"), source);
  writeFileSync(join(cwd, "case.json"), JSON.stringify(scenario));
  return cwd;
}
