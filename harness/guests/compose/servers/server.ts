/** What Faultline knows of a server that a member may run. settings.ts applies it. */

/** How a member's first process starts, with the image's own settings included. It holds secrets. */
export interface Invocation {
  /** With the entry point. */
  readonly command: readonly string[];
  readonly environment: ReadonlyMap<string, string>;
  /** The image's `CMD`. It names the server when `command` has only flags. */
  readonly imageCommand: readonly string[];
}

export interface Server {
  /** That of its built-in client, if it has one. */
  readonly protocol?: string;
  /** Matches a command that starts it. */
  readonly program: RegExp;
  /** What makes it flush each write before its reply. */
  readonly toFlush: string;
  readonly data: readonly DataSetting[];
  /** Without a setting, it keeps its data in its working folder. */
  readonly usesWorkingFolder?: true;
  /** Finds its client port in the command, or in `NAME=value`. */
  readonly port?: RegExp;
  /** Matches the variables in which its client looks for a login. */
  readonly login?: RegExp;
}

/** A setting that names a folder with data. */
export interface DataSetting {
  /** The source of a regular expression. */
  readonly flags?: string;
  /** Other programs give the flag another meaning, so it counts only beside this. */
  readonly beside?: RegExp;
  readonly variables?: readonly string[];
}
