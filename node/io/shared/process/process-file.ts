/**
 * Reads and validates the process file: the JSON configuration that the test harness writes for
 * each node process (schema in node/ports/process-file.ts). Errors name the file and the invalid
 * field.
 */

import { readFileSync } from "node:fs";
import * as v from "valibot";
import { checkTiming } from "../../../core/timing.ts";
import { BLOCKS_PER_EXTENT, EXTENTS_MAX } from "../../../core/units.ts";
import { FileSchema, type HostFile, type ProcessFile } from "../../../ports/process-file.ts";
import { randomId } from "../../../wire/checks.ts";
import { codeOf, EndProcess } from "./end-process.ts";

/** @throws EndProcess badFile, whose message names file and field */
export function readProcessFile(file: string): ProcessFile {
  const parsed = v.safeParse(FileSchema, read<unknown>(file, JSON.parse));
  if (!parsed.success) {
    const [issue] = parsed.issues;
    throw badFile(file, `${v.getDotPath(issue) ?? "the document"}: ${issue.message}`);
  }
  if (parsed.output.role === "host") checkHostFile(file, parsed.output);
  return parsed.output;
}

/** @throws EndProcess badFile; the message never quotes the file */
export function readSecret(file: string): string {
  const secret = read(file, (text) => text.trim());
  if (randomId(secret) !== null) throw badFile(file, "must hold 32 hexadecimal digits");
  return secret;
}

function checkHostFile(
  file: string,
  { host, diskFile, vms, paths, services, switches, timing: table }: HostFile,
): void {
  for (const [index, { hosts, preferred, protect, volumes }] of vms.entries()) {
    // The handshake carries a digest per extent, so with more extents it could never succeed.
    const extents = volumes.map(({ blocks }) => Math.ceil(blocks / BLOCKS_PER_EXTENT));
    if (extents.reduce((sum, count) => sum + count, 0) > EXTENTS_MAX)
      throw badFile(file, `vms.${index}.volumes: must hold at most 33 GiB together`);
    if (!hosts.includes(host)) throw badFile(file, `vms.${index}.hosts: must hold ${host}`);
    if (hosts[0] === hosts[1]) throw badFile(file, `vms.${index}.hosts: must differ`);
    if (!hosts.includes(preferred))
      throw badFile(file, `vms.${index}.preferred: must be one of hosts`);
    if (protect !== null && !hosts.includes(protect)) {
      throw badFile(file, `vms.${index}.protect: must be one of hosts`);
    }
  }
  const lists = {
    vms: vms.map(({ vm }) => vm),
    "vms.diskFile": vms.map((vm) => vm.diskFile ?? diskFile),
    paths: paths.map(({ peer, id }) => `${peer} ${id}`),
    services: services.map(({ id }) => id),
    switches: switches.map(({ id }) => id),
  };
  for (const [field, names] of Object.entries(lists)) {
    if (new Set(names).size < names.length) throw badFile(file, `${field}: a name stands twice`);
  }
  try {
    // Distance 0 gives the weakest constraints. Only the harness knows the real distance.
    checkTiming(table, { peer: 0, quorum: 0 });
  } catch (error: unknown) {
    throw badFile(file, `timing: must hold that ${codeOf(error)}`, error);
  }
}

function read<Value>(file: string, parse: (text: string) => Value): Value {
  try {
    return parse(readFileSync(file, "utf8"));
  } catch (error: unknown) {
    throw badFile(file, codeOf(error), error);
  }
}

function badFile(file: string, why: string, cause?: unknown): EndProcess {
  return new EndProcess("badFile", `${file}: ${why}`, cause);
}
