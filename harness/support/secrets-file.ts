/** Passes the patterns of a user's secrets to other processes, in a file that only they can read. */
import { chownSync, existsSync, renameSync, statSync, watchFile, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { readSecrets } from "../../node/native/secrets.ts";
import { addSecretPattern, sharedSecrets } from "./secrets.ts";

const WATCH_EVERY_MS = 250;

/** The file belongs to its folder's owner, and a reader never sees a part of it. */
export function writeSecrets(file: string): void {
  const partial = `${file}.new`;
  const { uid, gid } = statSync(dirname(file));
  writeFileSync(partial, JSON.stringify(sharedSecrets()), { mode: 0o600 });
  if (statSync(partial).uid !== uid) chownSync(partial, uid, gid);
  renameSync(partial, file);
}

/**
 * Learns the secrets in `source`, if it exists, and passes them on with this process's own. It does
 * so again after each change, since a new password restarts the hosts and not their controller.
 */
export function relaySecrets(source: string, target: string): void {
  if (!existsSync(source)) return;
  const relay = (): void => {
    for (const pattern of readSecrets(source)) addSecretPattern(pattern);
    writeSecrets(target);
  };
  watchFile(source, { persistent: false, interval: WATCH_EVERY_MS }, () => {
    try {
      relay();
    } catch {
      // A full disk must not stop the cluster.
      process.stderr.write(`The hosts cannot hide the new secrets: ${target} is not writable.\n`);
    }
  });
  relay();
}
