/** The API reference: each export of the package, with its declaration and doc comments. */
import { readFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import ts from "typescript";
import { blocks, code, fenced, table } from "./markdown.ts";

const ENTRY = "chaos/index.ts";
const FOLDER = "docs/reference";
const MEMBERS = ["Member", "Description"];

const parsed = new Map<string, ts.SourceFile>();

function parse(path: string): ts.SourceFile {
  const file =
    parsed.get(path) ??
    ts.createSourceFile(path, readFileSync(path, "utf8"), ts.ScriptTarget.Latest, true);
  parsed.set(path, file);
  return file;
}

export function apiReference(): string {
  const entry = parse(ENTRY);
  const names = [...new Set(entry.statements.flatMap(exportedNames))].toSorted();
  const sections = names.map((name) => {
    const node = declarationOf(name, entry);
    if (node === undefined) throw new Error(`${ENTRY}: no declaration of ${name}`);
    const text = blocks(`### ${name}`, docOf(node), bodyOf(node));
    return { isType: ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node), text };
  });
  const texts = (isType: boolean): readonly string[] =>
    sections.filter((it) => it.isType === isType).map(({ text }) => text);
  return blocks("## Functions and values", ...texts(false), "## Types", ...texts(true));
}

/** The project's types that an export mentions, directly or not, but that a user cannot import. */
export function unexportedTypes(): readonly string[] {
  const entry = parse(ENTRY);
  const idOf = (node: ts.Statement): string => `${nameOf(node)} ${node.getSourceFile().fileName}`;
  const exported = entry.statements
    .flatMap(exportedNames)
    .flatMap((name) => declarationOf(name, entry) ?? []);
  const reached = new Map(exported.map((node) => [idOf(node), node]));
  const visit = (node: ts.Node): void => {
    const isInferred = ts.isTypeAliasDeclaration(node) && node.getText().includes("v.Infer");
    if (isInferred || ts.isBlock(node) || ts.isObjectLiteralExpression(node)) return;
    // The fields of one event are `Extract<RunEvent, { what: "…" }>`.
    if (ts.isTypeAliasDeclaration(node) && /^(RunEvent|EventName)$/.test(node.name.text)) return;
    const find = (name: ts.Node) => declarationOf(name.getText(), node.getSourceFile());
    const named = ts.isTypeReferenceNode(node) ? find(node.typeName) : undefined;
    if (named !== undefined && !reached.has(idOf(named))) reached.set(idOf(named), named);
    // A base's members are reached through the interface that extends it.
    const base = ts.isExpressionWithTypeArguments(node) ? find(node.expression) : undefined;
    if (base !== undefined) visit(base);
    node.forEachChild(visit);
  };
  for (const node of reached.values()) visit(node);
  const known = new Set(exported.map(idOf));
  return [...reached.keys()].filter((id) => !known.has(id));
}

function exportedNames(node: ts.Statement): readonly string[] {
  if (ts.isExportDeclaration(node)) return bindingsOf(node).map(({ name }) => name.text);
  const name = nameOf(node);
  return name !== undefined && node.getText().startsWith("export ") ? [name] : [];
}

function bindingsOf(node: ts.Statement): readonly (ts.ImportSpecifier | ts.ExportSpecifier)[] {
  const imported = ts.isImportDeclaration(node) ? node.importClause?.namedBindings : undefined;
  const list = ts.isExportDeclaration(node) ? node.exportClause : imported;
  return list !== undefined && "elements" in list ? list.elements : [];
}

function nameOf(node: ts.Statement): string | undefined {
  if (ts.isVariableStatement(node)) return node.declarationList.declarations[0]?.name.getText();
  return "name" in node ? (node.name as ts.Identifier | undefined)?.text : undefined;
}

/** Follows imports and re-exports. Undefined for a name from outside the project. */
function declarationOf(name: string, file: ts.SourceFile): ts.Statement | undefined {
  for (const node of file.statements) {
    if (nameOf(node) === name) return node;
    const binding = bindingsOf(node).find((it) => it.name.text === name);
    const from = /from "(\.[^"]+)"/.exec(node.getText())?.[1];
    if (binding === undefined || from === undefined) continue;
    const original = (binding.propertyName ?? binding.name).text;
    return declarationOf(original, parse(join(dirname(file.fileName), from)));
  }
  return undefined;
}

/** The doc comment directly above a node, as one paragraph. */
function docOf(node: ts.Node): string {
  const before = node.getFullText().slice(0, node.getLeadingTriviaWidth());
  const [, comment = ""] = /\/\*\*((?:(?!\*\/).)*)\*\/\n? *$/s.exec(before) ?? [];
  return comment
    .replaceAll(/^\s*\* ?/gm, "")
    .replaceAll(/@throws ([^@]*[^@.\s])\.?/g, "Throws $1.")
    .replaceAll(/\bdocs\/[\w/-]+\.md/g, (page) => `[${basename(page)}](${relative(FOLDER, page)})`)
    .replaceAll(/\s+/g, " ")
    .trim();
}

function bodyOf(node: ts.Statement): string {
  if (ts.isInterfaceDeclaration(node)) return table(MEMBERS, memberRows(node));
  const text = node.getText().replace(/^export /, "");
  if (ts.isFunctionDeclaration(node))
    return fenced("ts", text.replace(node.body?.getText() ?? "", ""));
  if (ts.isVariableStatement(node)) return fenced("ts", text.split(" =")[0] ?? "");
  if (ts.isClassDeclaration(node)) {
    const fields = node.members.filter(ts.isPropertyDeclaration);
    return table(MEMBERS, fields.map(memberRow));
  }
  // A type that is inferred from a schema says nothing in this form; its comment has to.
  return text.includes("v.Infer") ? "" : fenced("ts", text);
}

/** Own members, then inherited ones. A base that is exported, or is no interface, is named instead. */
function memberRows(node: ts.InterfaceDeclaration): readonly (readonly string[])[] {
  const bases = node.heritageClauses?.flatMap(({ types }) => types) ?? [];
  const inherited = bases.flatMap((base) => {
    const found = declarationOf(base.expression.getText(), node.getSourceFile());
    const name = base.getText();
    if (parse(ENTRY).statements.flatMap(exportedNames).includes(name))
      return [
        [`all of [${code(name)}](#${name.toLowerCase()})`, found === undefined ? "" : docOf(found)],
      ];
    if (found !== undefined && ts.isInterfaceDeclaration(found)) return memberRows(found);
    return [[`all of ${code(base.getText())}`, found === undefined ? "" : docOf(found)]];
  });
  return [...node.members.map(memberRow), ...inherited];
}

function memberRow(member: ts.Node): readonly string[] {
  const signature = member
    .getText()
    .replaceAll(/\/\*\*.*?\*\/|\breadonly /gs, "")
    .replaceAll(/\(\s+/g, "(")
    .replaceAll(/,\s+\)/g, ")")
    .replace(/;$/, "");
  return [signature.includes("`") ? `\`\` ${signature} \`\`` : code(signature), docOf(member)];
}
