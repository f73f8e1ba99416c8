/** How the clients of a workload reach into the services of a compose file. */

/** A program to run in a service, with its user, environment and working folder. */
export interface ServiceCommand {
  readonly service: string;
  /** The program and its arguments. No shell reads them. */
  readonly argv: readonly string[];
  /** Added to the service's environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** Its standard input, which is empty otherwise. */
  readonly input?: string;
  /** After this time the program is killed, with every process that it started. */
  readonly timeoutMs: number;
}

/** A file or a folder in a service, which needs no program in the service's image. */
export interface ServicePath {
  readonly service: string;
  /** Absolute, or relative to the service's working folder. */
  readonly path: string;
  readonly timeoutMs: number;
}

/** The service gave no result: it does not run, or the time was up. */
export interface NoResult {
  readonly error: string;
}

export interface CommandResult {
  /** The exit status. 127 if the service has no such program. */
  readonly status: number;
  readonly stdout: Buffer;
  readonly stderr: string;
}

export type PathContent =
  | { readonly kind: "absent" }
  /**
   * The bytes list the files in it and in all folders below it. Each has three texts that end with
   * NUL: its relative path, its size and its content. The content is empty if the file has only
   * zeros. For all but a short text it is a checksum, followed by a text's numbers that may be ids.
   */
  | { readonly kind: "folder"; readonly bytes: Buffer }
  /** `target` is present if the path is a symbolic link. */
  | { readonly kind: "file"; readonly bytes: Buffer; readonly target?: string };

/** No method rejects. */
export interface Services {
  run(command: ServiceCommand): Promise<CommandResult | NoResult>;
  inspect(place: ServicePath): Promise<PathContent | NoResult>;
}
