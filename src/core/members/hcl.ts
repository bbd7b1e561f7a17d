/** A value in HCL: text, which may contain `${…}`, or an expression. */
export type HclValue = string | number | boolean | { readonly expression: string };

/** The content of a block: attributes and inner blocks. Undefined is left out. */
export interface HclBody {
  readonly [name: string]: HclValue | HclBody | undefined;
}

export const toExpression = (hclSource: string): HclValue => ({ expression: hclSource });

/** JSON as an HCL expression, in the format of `terraform fmt`. */
export function toJsonencodeCall(value: unknown): HclValue {
  const json = JSON.stringify(value, undefined, 2).replaceAll(/^( *"[^"]*"):/gm, '$1 :');
  return toExpression(`jsonencode(${unwrapSingleInterpolations(json)})`);
}

/** Unwraps strings that consist of one interpolation, because Terraform warns about them. */
const unwrapSingleInterpolations = (text: string): string => text.replaceAll(/"\$\{([a-z_.]+)\}"/g, '$1');

/** The lines of a block, in the format of `terraform fmt`. */
export function formatBlock(typeAndLabels: readonly string[], body: HclBody): string[] {
  const [kind = '', ...labels] = typeAndLabels;
  const opening = [kind, ...labels.map((label) => JSON.stringify(label)), '{'].join(' ');
  const inside = formatBody(body);
  return inside.length === 0 ? [`${opening}}`] : [opening, ...inside.map((line) => line && `  ${line}`), '}'];
}

function formatBody(body: HclBody): string[] {
  const entries = Object.entries(body);
  const attributes = entries.flatMap(([name, value]) =>
    isAttributeValue(value) ? [{ name, text: formatValue(value) }] : [],
  );
  const blocks = entries.flatMap(([name, value]) =>
    value === undefined || isAttributeValue(value) ? [] : [formatBlock([name], value)],
  );
  const lines = attributes.flatMap(({ name, text }, n) =>
    `${name.padEnd(getAlignedNameColumnWidth(attributes, n))} = ${text}`.split('\n'),
  );
  return [...lines, ...blocks.flatMap((each, n) => (n > 0 || lines.length > 0 ? ['', ...each] : each))];
}

/** The column width for an attribute's name. Adjacent attributes are aligned; a multi-line value ends the group. */
function getAlignedNameColumnWidth(
  attributes: readonly { readonly name: string; readonly text: string }[],
  attributeIndex: number,
): number {
  // oxlint-disable-next-line ledgerhold/no-message-search -- this is HCL
  const isMultiline = ({ text }: { readonly text: string }) => text.includes('\n');
  const start = attributes.slice(0, attributeIndex).findLastIndex(isMultiline) + 1;
  const end = attributes.findIndex((each, n) => n >= attributeIndex && isMultiline(each));
  const column =
    end === attributeIndex
      ? attributes.slice(attributeIndex, attributeIndex + 1)
      : attributes.slice(start, end === -1 ? undefined : end);
  return Math.max(...column.map(({ name }) => name.length));
}

const isAttributeValue = (value: HclValue | HclBody | undefined): value is HclValue =>
  value !== undefined && (typeof value !== 'object' || typeof value['expression'] === 'string');

const formatValue = (value: HclValue): string =>
  typeof value === 'object' ? value.expression : unwrapSingleInterpolations(JSON.stringify(value));
