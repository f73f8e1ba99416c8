/** Writes the steps of a plan as the requests of a `.http` file. */
import { invariant } from "../../node/core/invariant.ts";
import { fieldOfName, type Part } from "./fields.ts";
import type { Link } from "./links.ts";
import type { Host } from "./origins.ts";
import { linksOf, type Step } from "./plan.ts";
import { bodyLines, encoded, type Fill, formLines, type Hide, piecesOf, plain } from "./text.ts";
import { type Context, cookieStepOf, fillField, referenceTo } from "./values.ts";

export interface Rendering extends Context {
  readonly hide: Hide;
  /** A service with a shell, for `EXEC`. */
  readonly shell: string;
  /** The place of the login's token in its reply, if the recording has lost `Authorization`. */
  readonly bearer: string | undefined;
}

/** A recorded upload is private, and most recordings lack it. An image is replaced by this file. */
export const SAMPLE_IMAGE = "sample.png";
const BOUNDARY = "faultline-part";
const MEDIA_TYPE = /^[\w.+-]+\/[\w.+-]+/;

export function renderSteps(rendering: Rendering): readonly string[] {
  const cookies = new Set<string>();
  return rendering.plan.steps.flatMap((step) => {
    const needed = linksOf(step).filter(
      (link) => link.kind === "cookie" && !cookies.has(cookieStepOf(link)),
    );
    const commands = new Map(needed.map((link) => [cookieStepOf(link), link]));
    for (const name of commands.keys()) cookies.add(name);
    const before = [...commands.values()].map((link) => renderCookie(link, rendering));
    return [...before, renderStep(step, rendering)];
  });
}

/** A reference can name a header, but not one cookie in it. */
function renderCookie(link: Link, { plan, shell }: Rendering): string {
  return `### ${cookieStepOf(link)}
EXEC ${shell}

cookies={{${plan.stepOf(link.source)?.name}.response.headers.Set-Cookie}}
rest=\${cookies#*${link.place}=}
printf %s "\${rest%%[;,]*}"
`;
}

function renderStep(step: Step, rendering: Rendering): string {
  const { entry, name, isRepeated } = step;
  const host = rendering.hosts.get(entry.url.origin);
  invariant(host !== undefined, "a step is a request to the application");
  const fill: Fill = (field) => fillField(field, step, rendering);
  const body = bodyOf(step, fill, rendering.hide);
  // A form that is refused comes back with a 200.
  const isRedirected = entry.status >= 300 && entry.status !== 304;
  const lines = [
    `### ${name}`,
    ...(isRedirected && !isRepeated ? ["# @no-redirect"] : []),
    ...(isRedirected ? [`# @expect status ${entry.status}`] : []),
    `${entry.method} ${urlOf(step, host, fill, rendering)}`,
    ...headersOf(step, host, fill, rendering),
    ...(body.length === 0 ? [] : ["", ...body]),
  ];
  return `${lines.join("\n")}\n`;
}

function urlOf(step: Step, host: Host, fill: Fill, { plan, hide }: Rendering): string {
  const { address, segments, query } = step;
  const path = segments
    .slice(address?.length ?? 0)
    .map(
      (segment) => `/${encoded(fill(segment), hide).replace(/%(40|3A|2C)/g, decodeURIComponent)}`,
    )
    .join("");
  const pairs = query.map(
    (it) => `${encoded(fill(fieldOfName(it.name)), hide)}=${encoded(fill(it), hide)}`,
  );
  const search = pairs.length === 0 ? "" : `?${pairs.join("&")}`;
  if (address === undefined) return `{{${host.variable}}}${path}${search}`;
  const origin = address.value.startsWith("/") ? `{{${host.variable}}}` : "";
  const rest = address.value.endsWith("/") ? path.slice(1) : path;
  return origin + plain([referenceTo(address, plan)], hide) + rest + search;
}

function headersOf(step: Step, host: Host, fill: Fill, rendering: Rendering): readonly string[] {
  const { entry, body } = step;
  const { hide, bearer } = rendering;
  const line = (name: string, value: string): string =>
    `${name.replace(/\b[a-z]/g, (letter) => letter.toUpperCase())}: ${value.replaceAll("\n", ", ")}`;
  const [accepted = ""] = MEDIA_TYPE.exec(entry.headers.get("accept") ?? "") ?? [];
  const isForm = body.kind === "form" || body.kind === "multipart";
  const origin = host.isService ? "http://localhost" : `{{${host.variable}}}`;
  const type = typeOf(step);
  return [
    ...(host.isService ? ["Host: localhost"] : []),
    ...(isForm && entry.headers.has("origin") ? [`Origin: ${origin}`] : []),
    ...(accepted.includes("json") ? [`Accept: ${accepted}`] : []),
    ...(bearer === undefined ? [] : [`Authorization: Bearer {{${bearer}}}`]),
    ...step.headers.map((header) => line(header.name, plain(fill(header), hide))),
    ...(type === undefined ? [] : [`Content-Type: ${type}`]),
  ];
}

function typeOf({ entry, body }: Step): string | undefined {
  if (body.kind === "none") return undefined;
  if (body.kind === "multipart") return `multipart/form-data; boundary=${BOUNDARY}`;
  const [type] = MEDIA_TYPE.exec(entry.type) ?? [];
  return body.kind === "binary" && isImage(type) ? "image/png" : type;
}

function isImage(type = ""): boolean {
  return /^image\//i.test(type);
}

function sampleOf(type: string | undefined, { isRepeated }: Step): string {
  return isImage(type) ? `< ./${SAMPLE_IMAGE}` : `A sample file${isRepeated ? " {{id}}" : ""}`;
}

function bodyOf(step: Step, fill: Fill, hide: Hide): readonly string[] {
  const { body, entry } = step;
  if ("value" in body) return bodyLines(piecesOf(body.value, fill, true), hide);
  if (!("parts" in body)) return body.kind === "binary" ? [sampleOf(entry.type, step)] : [];
  if (body.kind === "multipart")
    return [...body.parts.flatMap((part) => partOf(part, step, fill, hide)), `--${BOUNDARY}--`];
  return formLines(
    body.parts.map(
      ({ name, value }) =>
        `${encoded(fill(fieldOfName(name)), hide)}=${encoded(piecesOf(value, fill, false), hide)}`,
    ),
  );
}

function partOf(part: Part, step: Step, fill: Fill, hide: Hide): readonly string[] {
  const { name, value, contentType } = part;
  const quoted = (text: string): string => `"${text.replace(/["\n]/g, encodeURIComponent)}"`;
  const head = `Content-Disposition: form-data; name=${quoted(plain(fill(fieldOfName(name)), hide))}`;
  if ("json" in value || value.place !== "file")
    return [`--${BOUNDARY}`, head, "", ...bodyLines(piecesOf(value, fill, true), hide)];
  // A browser also sends a file input that was left empty.
  if (value.value === "") return [];
  const given = plain(fill(value), hide);
  const [type = "application/octet-stream"] = MEDIA_TYPE.exec(contentType ?? "") ?? [];
  const fileName = isImage(type) ? given.replace(/\.\w+$/, ".png") : given;
  return [
    `--${BOUNDARY}`,
    `${head}; filename=${quoted(fileName)}`,
    `Content-Type: ${isImage(type) ? "image/png" : type}`,
    "",
    sampleOf(type, step),
  ];
}
