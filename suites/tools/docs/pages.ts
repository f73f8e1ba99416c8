/** The pages, and the one source file, that have a generated part. */
import { readFileSync } from "node:fs";
import { HARNESS_ERRORS } from "../../../harness/support/errors.ts";
import { readSection } from "../bench/section.ts";
import { apiReference } from "./api.ts";
import { catalogue } from "./catalogue.ts";
import { cliReference } from "./cli.ts";
import { excuseTable } from "./excuses.ts";
import { FAULT_INDEX, faultIndex } from "./fault-index.ts";
import { guestTable } from "./guests.ts";
import { code, table, withGenerated } from "./markdown.ts";

/** Each page as it should be, by its path from the root of the repository. */
export async function generatedPages(): Promise<ReadonlyMap<string, string>> {
  const parts = {
    "README.md": `${readmeFigures()}\n\n${minifluxFigures()}`,
    "docs/reference/guests.md": guestTable(),
    "docs/reference/api.md": apiReference(),
    "docs/reference/catalogue.md": catalogue(),
    "docs/reference/cli.md": await cliReference(),
    "docs/guides/troubleshooting.md": errorTable(),
    "docs/reference/results.md": excuseTable(),
  };
  return new Map(
    Object.entries(parts).map(([path, text]) => [
      path,
      withGenerated(readFileSync(path, "utf8"), text),
    ]),
  ).set(FAULT_INDEX, faultIndex());
}

function errorTable(): string {
  return table(
    ["Code", "Meaning", "What to do"],
    Object.entries(HARNESS_ERRORS).map(([name, { meaning, todo }]) => [code(name), meaning, todo]),
  );
}

/** The medians of the headline table. Their spread and origin stay on the page of measurements. */
function readmeFigures(): string {
  return readSection("headline")
    .split("\n")
    .filter((line) => line.startsWith("|"))
    .map((row) => row.replaceAll(/ \(p95 .*?\)/g, ""))
    .join("\n");
}

/** The measurements have one row for each level, guest and figure. */
function minifluxFigures(): string {
  const medians = new Map<string, string[]>();
  for (const [, name = "", median = ""] of readSection("miniflux").matchAll(
    /^\| (.*?): .*? \| ([\d.]+)/gm,
  ))
    medians.set(name, [...(medians.get(name) ?? []), median]);
  return table(
    [
      "Miniflux after a crash",
      "The pair's downtime, ms",
      "Whole downtime, ms",
      "Failed requests",
      "Write p50, ms",
    ],
    [...medians].map(([name, figures]) => [name.replace("3,", "3 (emulated),"), ...figures]),
  );
}
