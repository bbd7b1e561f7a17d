import { type CheckFinding, type CheckInfo, toFailFinding } from '../../core/checks/results.ts';
import { formatIsoSeconds, formatSetId } from '../../core/names.ts';
import { quoteShellArg } from '../../core/shell-quote.ts';
import type { Vault } from '../../core/vault.ts';
import type { HiddenBackups } from '../hidden-backups.ts';
import type { Losses } from '../losses.ts';

export const LOSS_CHECK: CheckInfo = {
  id: 'lost-backups',
  title: 'lost backups',
  needs: 'vault',
  alarm: 'VAULT_BEHIND',
};

export interface AddressedVault {
  readonly vault: Vault;
  /** With the Region and the endpoint, as `--vault` takes it. */
  readonly address: string;
}

export interface LossPlaces {
  readonly first: AddressedVault;
  readonly second?: AddressedVault | undefined;
  /** The argument of `--public-key`, if the reader has no config file. */
  readonly publicKey?: string | undefined;
}

const ACCEPT = 'If the loss is intended or final, run `ledgerhold catch-up --accept-loss`.';
const ATTACK = 'If nobody can explain this, follow docs/attack.md.';

export async function toLossFindings(
  losses: Losses,
  { first, second, publicKey }: LossPlaces,
): Promise<CheckFinding[]> {
  const { known, hidden, hiddenInSecond } = losses;
  const findings: CheckFinding[] = [];
  if (hidden !== undefined) {
    const { text, verify, address } = await describeHiddenBackups(first, hidden, publicKey);
    const remedy = `${ATTACK} ${verify} reads them, and \`ledgerhold catch-up --from ${address}\` brings them back. ${ACCEPT}`;
    findings.push(toFailFinding(text, remedy));
  }
  const others = known.filter(({ name }) => hidden?.nodes.includes(name) !== true);
  if (others.length > 0) {
    const ids = formatNames(others.map(({ name, seq }) => formatSetId(name, seq)));
    const text = `${first.vault.url} was emptied, or has gone back to an older state: it has lost ${ids}, which this machine stored there`;
    findings.push(toFailFinding(text, `${ATTACK} Fill it from a copy with \`ledgerhold catch-up\`. ${ACCEPT}`));
  }
  if (second !== undefined && hiddenInSecond !== undefined) {
    const { text, verify } = await describeHiddenBackups(second, hiddenInSecond, publicKey);
    findings.push(toFailFinding(text, `${ATTACK} ${verify} reads them. ${ACCEPT}`));
  }
  return findings;
}

const MAX_NAMES = 5;

const formatNames = (names: readonly string[]): string =>
  `${names.slice(0, MAX_NAMES).join(', ')}${names.length > MAX_NAMES ? ` and ${names.length - MAX_NAMES} more` : ''}`;

/** Says what has happened, and gives the quoted address and the command that read the bucket as it was before. */
export async function describeHiddenBackups(
  { vault, address: plain }: AddressedVault,
  { nodes, since, asOf }: HiddenBackups,
  publicKey: string | undefined,
): Promise<{ readonly text: string; readonly address: string; readonly verify: string }> {
  const days = await vault.versions?.readExpiryDays();
  const deadline =
    days === undefined
      ? ''
      : `; from ${formatIsoSeconds(since.getTime() + days * 86_400_000)} on, a lifecycle rule deletes those that are not locked`;
  const address = quoteShellArg(`${plain}${plain.includes('?') ? '&' : '?'}asOf=${asOf.toISOString()}`);
  return {
    text: `backups of ${formatNames(nodes)} in ${vault.url} were deleted or overwritten at ${formatIsoSeconds(since.getTime())}, but the bucket has their earlier versions${deadline}`,
    address,
    verify: `\`ledgerhold verify --all --vault ${address}${publicKey === undefined ? '' : ` --public-key ${publicKey}`}\``,
  };
}
