/**
 * Fails `docker compose up` if the generated file no longer matches the user's service. It runs in
 * a one-off container, which has the user's files under /sources.
 * Usage: main.js <service> <fingerprint> <the command that writes the file again>
 */
import { existsSync, readFileSync } from "node:fs";
import { changedSettings, type Fingerprint, fingerprintOf } from "../fingerprint.ts";

const [service = "", stored = "", command = ""] = process.argv.slice(2);

function textOf(name: string): string {
  const path = `/sources/${name}`;
  return existsSync(path) ? readFileSync(path, "utf8") : "";
}

const sources = {
  service,
  compose: textOf("compose"),
  override: textOf("override"),
  dockerfile: textOf("dockerfile"),
};
const changed = changedSettings(
  JSON.parse(stored) as Fingerprint,
  fingerprintOf(sources, process.env),
);
if (changed.length > 0) {
  process.stderr.write(
    `faultline.yml no longer matches the service ${service}. Changed: ${changed.join(", ")}.\n` +
      `Write it again, which keeps the data: ${command}\n`,
  );
  process.exitCode = 1;
}
