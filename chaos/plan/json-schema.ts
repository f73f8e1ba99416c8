/** The JSON Schema of scenario files, for editors. It leaves out rules that span several fields. */
import { type ConversionConfig, type JsonSchema, toJsonSchema } from "@valibot/to-json-schema";
import type * as v from "valibot";
import { scenarioFields } from "./scenario.ts";

/** Inputs that together select every branch of the lazy schemas. */
const BRANCH_INPUTS = [0, {}, { operator: "" }, { wait: 0 }];

const CONFIG: ConversionConfig = {
  typeMode: "input",
  errorMode: "ignore",
  overrideAction({ valibotAction: action, jsonSchema }) {
    return "metadata" in action ? { ...jsonSchema, ...(action.metadata as JsonSchema) } : undefined;
  },
  overrideSchema({ valibotSchema: schema }) {
    if (schema.type !== "lazy") return undefined;
    const { getter } = schema as v.LazySchema<v.GenericSchema>;
    return { anyOf: [...new Set(BRANCH_INPUTS.map(getter))].map(convert) };
  },
};

function convert(schema: v.GenericSchema): JsonSchema {
  // Lazy schemas are inlined, so nothing refers to the definitions.
  const { $schema: _draft, $defs: _definitions, ...converted } = toJsonSchema(schema, CONFIG);
  return converted;
}

export function scenarioJsonSchema(): string {
  const head = { $schema: "http://json-schema.org/draft-07/schema#", title: "Faultline scenario" };
  return `${JSON.stringify({ ...head, ...convert(scenarioFields) })}\n`;
}
