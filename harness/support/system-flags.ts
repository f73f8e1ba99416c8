/**
 * `--env-file` and `--without` change what a compose file defines, so they are part of the system's
 * name: `compose.yml,--env-file=ci.env,--without=mail`. Plans and worker threads get that name.
 */

export interface SystemParts {
  /** What `--system` was given. */
  readonly files: string;
  readonly envFile?: readonly string[] | undefined;
  readonly without?: readonly string[] | undefined;
}

export function joinSystem({ files, envFile = [], without = [] }: SystemParts): string {
  const services = [...new Set(without)].sort().map((service) => `--without=${service}`);
  return [files, ...envFile.map((path) => `--env-file=${path}`), ...services].join(",");
}

export function splitSystem(system: string) {
  const [files = "", ...flags] = system.split(/,(?=--(?:env-file|without)=)/);
  const valuesOf = (flag: string): readonly string[] =>
    flags.flatMap((other) => (other.startsWith(flag) ? other.slice(flag.length) : []));
  return { files, envFile: valuesOf("--env-file="), without: valuesOf("--without=") };
}

/** The command-line words that name this system. */
export function systemWords(system: string, shown = (path: string) => path): string[] {
  const { files, envFile, without } = splitSystem(system);
  return [
    ...["--system", shown(files)],
    ...envFile.flatMap((path) => ["--env-file", shown(path)]),
    ...(without.length === 0 ? [] : ["--without", without.join(",")]),
  ];
}
