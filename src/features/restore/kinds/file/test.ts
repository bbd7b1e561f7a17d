import type { Reading } from '#core/sets/positions.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import type { KindTest, SetTest, TestPart } from '../../contracts/set-test.ts';
import { openArtifactForRestore } from '../../shared/open-artifact.ts';
import { openDumpTest } from '../dump/test.ts';

/** A file that the ledger cannot read is tried as a dump, so that it never passes unread. */
export function openFileTest(test: SetTest): KindTest {
  const dumps = openDumpTest(test);
  const hasReader = ({ artifact }: TestPart): boolean => test.set.protocol.contents?.[artifact.content] !== undefined;
  return {
    prepare: async (part) => (hasReader(part) ? undefined : dumps.prepare(part)),
    restore: (part) => (hasReader(part) ? readWithLedger(test, part) : dumps.restore(part)),
  };
}

export async function readWithLedger(
  { set, options, runStep }: SetTest,
  { component, artifact }: TestPart,
): Promise<Reading | undefined> {
  const reader = set.protocol.contents?.[artifact.content];
  if (reader === undefined) return undefined;
  const read = async () => {
    const text = formatBytes(artifact.plain.size);
    const chunks = openArtifactForRestore(options, artifact);
    if (reader.stream !== undefined) return { value: await reader.stream(chunks), text };
    const bytes = Buffer.concat(await Array.fromAsync(chunks));
    const value = reader(bytes);
    // The buffer may contain private keys.
    bytes.fill(0);
    return { value, text };
  };
  return runStep(`open ${component}`, read, { kind: 'open' });
}
