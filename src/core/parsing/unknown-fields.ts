import type * as z from 'zod';

type Path = readonly PropertyKey[];

/** Parses JSON that a newer release may have written, without the fields that the schema does not know at any depth. */
export function parseKnownFields<S extends z.ZodType>(schema: S, json: unknown): z.ZodSafeParseResult<z.infer<S>> {
  const parsed = schema.safeParse(json);
  const unknown = parsed.success ? undefined : findUnknownFields(parsed.error.issues);
  if (unknown === undefined) return parsed;
  const known: unknown = structuredClone(json);
  for (const path of unknown) {
    const parent = path.slice(0, -1).reduce((value, key) => Reflect.get(value as object, key), known);
    Reflect.deleteProperty(parent as object, path.at(-1) ?? '');
  }
  return schema.safeParse(known);
}

/** Undefined if anything else is wrong. */
function findUnknownFields(issues: readonly z.core.$ZodIssue[]): Path[] | undefined {
  const found: Path[] = [];
  for (const issue of issues) {
    const paths = findUnknownFieldsOfIssue(issue);
    if (paths === undefined) return undefined;
    found.push(...paths.map((path) => [...issue.path, ...path]));
  }
  return found;
}

function findUnknownFieldsOfIssue(issue: z.core.$ZodIssue): Path[] | undefined {
  if (issue.code === 'unrecognized_keys') return issue.keys.map((key) => [key]);
  if (issue.code !== 'invalid_union') return undefined;
  // Of a union's options, the one that knows the most fields.
  const options = issue.errors.map(findUnknownFields).filter((paths) => paths !== undefined);
  return options.sort((a, b) => a.length - b.length)[0];
}
