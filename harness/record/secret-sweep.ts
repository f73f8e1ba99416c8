/**
 * Hides the known secrets in every file of a run's folder. A process hides them as text enters, but
 * a service may log a token before the harness has learned it, or write to its log directly.
 */
import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { hasSecrets, hideSecrets, hideSecretsInJson } from "../support/secrets.ts";

/** A history can be longer than the longest string. */
const CHUNK_BYTES = 8 * 2 ** 20;
const LINE_FEED = 10;
const PERMISSIONS = 0o777;

const unswept = new Set<string>();

/** Sweeps the folder when the process exits, as after a second Ctrl-C, unless that has been done. */
export function sweepAtExit(folder: string): void {
  if (!process.listeners("exit").includes(sweepAll)) process.on("exit", sweepAll);
  unswept.add(folder);
}

function sweepAll(): void {
  for (const folder of unswept) sweepSecrets(folder);
}

/** Call it once nothing writes to the folder. It leaves the hosts' disks, which are no text. */
export function sweepSecrets(folder: string): void {
  unswept.delete(folder);
  if (!hasSecrets() || !existsSync(folder)) return;
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isFile()) sweepFile(path);
    else if (entry.isDirectory() && entry.name !== "disks") sweepSecrets(path);
  }
}

function sweepFile(path: string): void {
  const hide = /\.(nd)?json$/.test(path) ? hideSecretsInJson : hideSecrets;
  let hasSecret = false;
  for (const chunk of chunksOf(path)) hasSecret ||= hide(chunk) !== chunk;
  if (!hasSecret) return;
  const draft = `${path}.new`;
  const file = openSync(draft, "w", statSync(path).mode & PERMISSIONS);
  try {
    for (const chunk of chunksOf(path)) writeFileSync(file, hide(chunk));
  } finally {
    closeSync(file);
  }
  renameSync(draft, path);
}

/** Each ends with a whole line, if it has one. */
function* chunksOf(path: string): Generator<string> {
  const file = openSync(path, "r");
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  try {
    for (let at = 0; ; ) {
      const read = readSync(file, buffer, 0, CHUNK_BYTES, at);
      if (read === 0) return;
      const length = read < CHUNK_BYTES ? read : buffer.lastIndexOf(LINE_FEED) + 1 || read;
      yield buffer.toString("utf8", 0, length);
      at += length;
    }
  } finally {
    closeSync(file);
  }
}
