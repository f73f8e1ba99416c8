/** The values of `--reporter`. Separate from the reporters, so that `--help` loads none. */
export const REPORTERS = ["junit", "tap", "csv", "html", "github", "json", "history"] as const;

export interface ReporterChoice {
  readonly name: (typeof REPORTERS)[number];
  /** Undefined selects the reporter's default file. */
  readonly path: string | undefined;
}
