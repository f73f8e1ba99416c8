/** Passes the patterns of a user's secrets to other processes, in a file that only they can read. */
import { chownSync, existsSync, renameSync, statSync, watchFile, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { readSecrets } from "../../node/native/secrets.ts";
import { addSecretPattern, hasSecrets, onSecret, sharedSecrets } from "./secrets.ts";

const WATCH_EVERY_MS = 250;

/** The file belongs to its folder's owner, and a reader never sees a part of it. */
export function writeSecrets(file: string): void {
  const partial = `${file}.new`;
  const { uid, gid } = statSync(dirname(file));
  writeFileSync(partial, JSON.stringify(sharedSecrets()), { mode: 0o600 });
  if (statSync(partial).uid !== uid) chownSync(partial, uid, gid);
  renameSync(partial, file);
}

/** Writes the file now and with each new secret, for as long as its folder exists. */
export function keepSecretsIn(file: string): void {
  if (hasSecrets()) writeSecrets(file);
  const stop = onSecret(() => {
    if (!existsSync(dirname(file))) return stop();
    try {
      writeSecrets(file);
    } catch {
      // A full disk must not stop the cluster.
      process.stderr.write(`The hosts cannot hide the new secrets: ${file} is not writable.\n`);
    }
  });
}

/**
 * Learns the secrets in `source`, if it exists. It does so again after each change, since a new
 * password restarts the hosts and not their controller.
 */
export function relaySecrets(source: string): void {
  if (!existsSync(source)) return;
  const relay = (): void => {
    for (const pattern of readSecrets(source)) addSecretPattern(pattern);
  };
  watchFile(source, { persistent: false, interval: WATCH_EVERY_MS }, relay);
  relay();
}
