/**
 * Builds the package with its type declarations and records its commit. npm runs this after
 * `npm ci`, before `npm pack`, and when it installs Faultline from a git URL.
 */
import { execFileSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { ignoreUnusedModules } from "./pack-modules.mjs";

/** `git archive` fills this in (.gitattributes). npm downloads archives from hosts like GitHub. */
const ARCHIVED_COMMIT = "$Format:%H$";

// npx runs this script whenever it starts the command from a checkout.
if (process.env.npm_command !== "exec" || !existsSync("dist/bin")) {
  execFileSync(process.execPath, [".config/build.mjs", "--declaration"], { stdio: "inherit" });
  ignoreUnusedModules();
  const { checkedOutCommit, COMMIT_FILE } = await import("../dist/harness/record/origin.js");
  const archived = ARCHIVED_COMMIT.startsWith("$") ? "unknown" : ARCHIVED_COMMIT;
  writeFileSync(COMMIT_FILE, `${checkedOutCommit(".") ?? archived}\n`);
}
