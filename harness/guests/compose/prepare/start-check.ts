/** Checks a member's final command and environment, which may have changed since `init`. */
import type { Launch } from "../manifest/manifest.ts";
import type { Invocation } from "../servers/server.ts";
import { configuredPortOf, dataFoldersOf, problemsOfDataFolders } from "../servers/settings.ts";

/**
 * @param resolve follows the links of a path in the image, as was done for the mounts
 * @returns why the member must not start
 */
export function problemsOfStart(
  { mounts, portSetting }: Pick<Launch, "mounts" | "portSetting">,
  invocation: Invocation,
  resolve: (path: string) => string,
): readonly string[] {
  const folders = dataFoldersOf(invocation).map((it) => ({ ...it, path: resolve(it.path) }));
  const problems = [...problemsOfDataFolders(folders, mounts)];
  if (portSetting === undefined) return problems;
  const port = configuredPortOf(portSetting.protocol, invocation) ?? portSetting.usual;
  if (port !== portSetting.port)
    problems.push(
      `faultline.yml no longer matches the service, whose port has changed from ${portSetting.port} to ${port}. Run \`faultline init --guest\` again, which keeps the data`,
    );
  return problems;
}
