import { formatBytes, formatTable } from '../../../features/shared/format.ts';
import { getCanonicalRecords, type History } from '../../../vault/chain/history.ts';

export function historyText(node: string, vault: string, found: History): string[] {
  const files = getCanonicalRecords(found);
  const bytes = files.reduce((sum, { file }) => sum + file.size, 0);
  const left = found.entries.length - files.length;
  const head = found.head?.value.head;
  return [
    `${node}, in ${vault}`,
    ...formatTable(
      found.entries.map(({ record: { value }, canonical }) => [
        `  ${value.file.name}`,
        `${value.end.number - value.start.number + 1} blocks`,
        formatBytes(value.file.size),
        canonical ? '' : 'no longer part of the chain',
      ]),
    ),
    `${files.length} files, ${formatBytes(bytes)}${left === 0 ? '' : `; ${left} no longer part of the chain`}`,
    ...(head === null || head === undefined ? [] : [`ends with block ${head.number}, ${head.hash}`]),
  ];
}
