import { ConfigInvalid } from './parse.ts';
import { createProblem } from './yaml/problems.ts';
import { type ConfigProblem, type Path, parseWithSourceMap } from './yaml/source-map.ts';

/** How the examples mark a value to replace, such as `put-your-host-here` or `PUT_YOUR_VARIABLE_HERE`. */
const PLACEHOLDER = /\bput[-_](?:your|the|a)[-_][\w-]+[-_]here\b/i;

export const isPlaceholder = (value: string): boolean => PLACEHOLDER.test(value);

/** The sections that a deployment creates, and that `cdk` does not read. */
const DEPLOYED_SECTIONS: readonly unknown[] = ['vault', 'signing', 'encryption'];

/** Throws `ConfigInvalid` with each value that is still a placeholder. Contacts nothing. */
export function assertNoPlaceholders(
  file: string,
  text: string,
  options?: { readonly isBeforeDeploy?: boolean },
): void {
  const problems = findPlaceholders(file, text, options);
  if (problems.length > 0) throw new ConfigInvalid(file, problems);
}

/** The values that are still placeholders. Comments do not count. */
export function findPlaceholders(file: string, text: string, { isBeforeDeploy = false } = {}): ConfigProblem[] {
  if (!PLACEHOLDER.test(text)) return [];
  const sourceMap = parseWithSourceMap(file, text);
  const isOnAws = sourceMap.getValue(['aws']) !== undefined;
  const values = [...listTexts(sourceMap.root, [], new Set())].filter(
    ({ path }) => !(isBeforeDeploy && DEPLOYED_SECTIONS.includes(path[0])),
  );
  return values.flatMap(({ path, value }) => {
    const placeholder = PLACEHOLDER.exec(value)?.[0];
    if (placeholder === undefined) return [];
    const remedy =
      isOnAws && DEPLOYED_SECTIONS.includes(path[0]) && path[1] !== 'recipients'
        ? `remove \`${path[0]}\` for now; after \`cdk deploy\`, \`ledgerhold init --outputs FILE\` writes it`
        : 'write your own value';
    const message = `${placeholder} is a placeholder: ${remedy}`;
    const { value: _, ...problem } = createProblem(path, message, sourceMap);
    return [problem];
  });
}

/** Visits what YAML aliases share only once: it has one line to correct, and an alias can contain itself. */
function* listTexts(
  value: unknown,
  path: Path,
  seen: Set<object>,
): Generator<{ readonly path: Path; readonly value: string }> {
  if (typeof value === 'string') yield { path, value };
  if (typeof value !== 'object' || value === null || seen.has(value)) return;
  seen.add(value);
  for (const [key, inner] of Object.entries(value)) {
    yield* listTexts(inner, [...path, Array.isArray(value) ? Number(key) : key], seen);
  }
}
