/**
 * Fails `docker compose up` if the generated file no longer matches the user's services, and hands
 * their health checks, entry points and secrets over. It runs in a one-off container, with the user's files under
 * /sources.
 * Usage: main.js <Expected, as JSON> <the command that writes the file again> [<SecretSources>]
 */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { PROJECT_SECRETS } from "../../../bed/compose/layout.ts";
import { writeSecrets } from "../../../support/secrets-file.ts";
import {
  changedSettings,
  type Expected,
  fingerprintOf,
  servicesIn,
  valuesIn,
} from "../manifest/fingerprint.ts";
import { handOverFolderOf } from "../manifest/layout.ts";
import { writtenCheckOf, writtenEntrypointOf } from "../manifest/written-check.ts";
import { type SecretSources, writtenRedactorOf } from "../manifest/written-secrets.ts";

const [stored = "", command = "", secretSources] = process.argv.slice(2);

function textOf(name: string): string {
  const path = `/sources/${name}`;
  return existsSync(path) ? readFileSync(path, "utf8") : "";
}

/** A host may be reading the file. */
function store(path: string, words: readonly string[]): void {
  writeFileSync(`${path}.new`, JSON.stringify(words));
  renameSync(`${path}.new`, path);
}

const expected = JSON.parse(stored) as Expected;
const isOverrideCopied = expected.layers === undefined;
const layers = isOverrideCopied
  ? ["compose", "override"].map(textOf)
  : Array.from({ length: expected.layers ?? 0 }, (_, index) => textOf(`layer-${index}`));
const problems = [...new Set(layers.flatMap((text) => Object.keys(servicesIn(text))))]
  .filter((service) => expected.services?.includes(service) === false)
  .map((service) => `faultline.yml does not protect the new service ${service}.`);
for (const [service, fingerprint] of Object.entries(expected.members)) {
  const dockerfile = textOf(`dockerfile-${service}`);
  const sources = { service, layers, dockerfile, isOverrideCopied };
  const changed = changedSettings(fingerprint, fingerprintOf(sources, process.env)).join(", ");
  if (changed !== "") {
    problems.push(`faultline.yml no longer matches the service ${service}. Changed: ${changed}.`);
    continue;
  }
  const folder = handOverFolderOf(service);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  store(`${folder}/check`, writtenCheckOf(sources, process.env));
  store(`${folder}/entrypoint`, writtenEntrypointOf(sources, process.env));
}
if (secretSources !== undefined) {
  writtenRedactorOf(JSON.parse(secretSources) as SecretSources, valuesIn(process.env));
  writeSecrets(PROJECT_SECRETS);
}
if (problems.length > 0) {
  process.stderr.write(
    `${problems.join("\n")}\nWrite it again, which keeps the data: ${command}\n`,
  );
  process.exitCode = 1;
}
