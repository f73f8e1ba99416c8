/** The overview's sections on a folder of request files: its findings, and the tables it covered. */
import type { VerdictDocument } from "../../harness/record/types.ts";
import { requestFileOf } from "../../harness/record/variation.ts";
import { storeText, uncheckedText } from "../model/coverage.ts";
import { groupBy } from "../model/lists.ts";
import { folderCoverageOf, folderFindingsOf } from "../model/request-folder.ts";
import { remark } from "./coverage.ts";
import { note, section, table } from "./parts.ts";
import type { LinkToRun } from "./service-table.ts";
import { type Content, html } from "./template.ts";

export function folderFindingsSection(runs: readonly VerdictDocument[], link: LinkToRun): Content {
  const rows = folderFindingsOf(runs).map(({ story, runs: own }) => {
    const files = [...groupBy(own, (run) => requestFileOf(run) ?? "")].map(
      ([file, [first]]) => html`<div>${link(first, file)}</div>`,
    );
    return [
      html`<div class="prose"><strong>${story.title}.</strong> ${story.remedy}</div>`,
      story.check,
      html`<div class="coverage">${files}</div>`,
    ];
  });
  return rows.length > 0 && section("Findings", table(["Finding", "Check", "Files"], rows));
}

export function folderCoverageSection(runs: readonly VerdictDocument[]): Content {
  const coverage = folderCoverageOf(runs);
  if (coverage === null) return undefined;
  const stores = coverage.stores.map((store) => [
    html`<h3>${storeText(store)}</h3>`,
    remark("Covered", store.covered),
    remark("Not covered, except for lost rows", store.untouched),
  ]);
  const notes = uncheckedText(coverage).map(note);
  if (stores.length + notes.length === 0) return undefined;
  return section("What was covered", html`<div class="coverage">${stores}${notes}</div>`);
}
