import type { KmsKeyStatus } from '#core/aws/kms.ts';
import type { CheckFinding, CheckInfo } from '#core/checks/results.ts';
import { toFailFinding, toUnknownFinding, toWarnFinding } from '#core/checks/results.ts';
import { LedgerholdError } from '#core/errors.ts';
import { formatSetRanges } from '#core/rotation/format-set-ranges.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { RetainedSets } from '../rotation/retained-sets.ts';

export const KEYS_CHECK: CheckInfo = { id: 'kms-keys', title: 'KMS keys', needs: 'aws', alarm: 'KEY_ENDANGERED' };

export interface KeyPorts {
  readonly inspectKey: (key: string) => Promise<KmsKeyStatus>;
  readonly listRetainedSets: () => Promise<RetainedSets>;
}

/** The keys of a deployment. Every backup needs those that encrypt the vault. */
export interface OwnKeys {
  readonly all: readonly string[];
  readonly ofVault: readonly string[];
}

const KEY_CONCURRENCY = 10;

/** Finds KMS keys that are disabled or will be deleted, and names the backups that would be lost with each. */
export async function checkKmsKeys(
  { inspectKey, listRetainedSets }: KeyPorts,
  own: OwnKeys = { all: [], ofVault: [] },
): Promise<CheckFinding[]> {
  const unread: CheckFinding[] = [];
  const kept = await listRetainedSets().catch((error: unknown): RetainedSets => {
    if (!(error instanceof LedgerholdError)) throw error;
    // The deployment's own keys are still checked.
    const text = `the keys that backups need are not known: ${error.message}`;
    unread.push({ ...toUnknownFinding('KMS_KEYS_UNKNOWN', text, error.remedy), failure: error });
    return { all: [], byKey: new Map() };
  });
  const checkKey = async (key: string): Promise<CheckFinding[]> => {
    const { fault, unseen } = await inspectKey(key);
    if (unseen !== undefined)
      return [
        {
          ...toWarnFinding(
            'KMS_KEY_UNWATCHED',
            `the KMS key ${key} is not watched: ${unseen}`,
            'Allow kms:DescribeKey on it.',
          ),
          error: unseen,
        },
      ];
    if (fault === undefined) return [];
    const sets = own.ofVault.includes(key) ? kept.all : (kept.byKey.get(key) ?? []);
    const loss = sets.length === 0 ? '' : `: ${formatSetRanges(sets)} cannot be restored without it`;
    const remedy = 'Cancel its deletion, and enable it.';
    const finding = toFailFinding('KMS_KEY_ENDANGERED', `the KMS key ${key} is in danger (${fault})${loss}`, remedy);
    return [
      { ...finding, occurrence: `${key} ${fault}`, nodes: [...new Set(sets.flatMap((set) => set.split('/', 1)))] },
    ];
  };
  const found = await mapConcurrent(new Set([...own.all, ...kept.byKey.keys()]), checkKey, KEY_CONCURRENCY);
  return [...unread, ...found.flat()];
}
