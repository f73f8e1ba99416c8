/**
 * Fails `docker compose up` if the generated file no longer matches the user's services, and hands
 * their health checks over. It runs in a one-off container, with the user's files under /sources.
 * Usage: main.js <Expected, as JSON> <the command that writes the file again>
 */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import {
  changedSettings,
  type Expected,
  fingerprintOf,
  servicesIn,
} from "../manifest/fingerprint.ts";
import { handOverFolderOf } from "../manifest/layout.ts";
import { writtenCheckOf } from "../manifest/written-check.ts";

const [stored = "", command = ""] = process.argv.slice(2);

function textOf(name: string): string {
  const path = `/sources/${name}`;
  return existsSync(path) ? readFileSync(path, "utf8") : "";
}

const expected = JSON.parse(stored) as Expected;
const compose = textOf("compose");
const override = textOf("override");
const problems = Object.keys({ ...servicesIn(compose), ...servicesIn(override) })
  .filter((service) => expected.services?.includes(service) === false)
  .map((service) => `faultline.yml does not protect the new service ${service}.`);
for (const [service, fingerprint] of Object.entries(expected.members)) {
  const sources = { service, compose, override, dockerfile: textOf(`dockerfile-${service}`) };
  const changed = changedSettings(fingerprint, fingerprintOf(sources, process.env)).join(", ");
  if (changed !== "") {
    problems.push(`faultline.yml no longer matches the service ${service}. Changed: ${changed}.`);
    continue;
  }
  const folder = handOverFolderOf(service);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  writeFileSync(`${folder}/check.new`, JSON.stringify(writtenCheckOf(sources, process.env)));
  renameSync(`${folder}/check.new`, `${folder}/check`);
}
if (problems.length > 0) {
  process.stderr.write(
    `${problems.join("\n")}\nWrite it again, which keeps the data: ${command}\n`,
  );
  process.exitCode = 1;
}
