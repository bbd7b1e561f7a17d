import type { Config } from '../src/config/schema.ts';
import { getErrorMessage } from '../src/core/errors.ts';
import { createAgeEncryption } from '../src/io/age.ts';
import type { Remark } from './remarks.ts';

/**
 * The config's age recipients that a Lambda can encrypt to. Any other would fail every backup. It is only a warning,
 * because configs with one have been deployed, and must go on updating.
 */
export function listUsableRecipients({ encryption }: Pick<Config, 'encryption'>): {
  readonly recipients: readonly string[] | undefined;
  readonly remarks: readonly Remark[];
} {
  const usable: string[] = [];
  const remarks: Remark[] = [];
  for (const recipient of encryption === 'none' ? [] : (encryption.recipients ?? [])) {
    try {
      createAgeEncryption([recipient]);
      usable.push(recipient);
    } catch (error) {
      const text = `${getErrorMessage(error)}, so it will open no backup. Correct \`encryption.recipients\`.`;
      remarks.push({ id: 'ledgerhold:recipient', text, warns: true });
    }
  }
  return { recipients: usable.length === 0 ? undefined : usable, remarks };
}
