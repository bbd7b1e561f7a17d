import { formatCount } from '#core/text/format-count.ts';
import type { HoldJson, HoldRelease } from '#features/prune/hold.ts';
import type { Json } from '#features/shared/json.ts';
import type { RenderAdvice } from '../../command.ts';

export function formatHold(hold: Json<typeof HoldJson>, render: RenderAdvice): string[] {
  const { set, dryRun, until, isExpired, warnings = [] } = hold;
  const end = until ?? render(`\`ledgerhold hold --release ${set}\``);
  return [
    dryRun ? `Dry run: would hold ${set} until ${end}. Nothing was changed.` : `${set} is on hold until ${end}.`,
    ...(isExpired
      ? ['It has expired in the vault, so the hold protects only a copy that the second vault still has.']
      : []),
    ...warnings.map((warning) => `Warning: ${warning}.`),
  ];
}

export const formatRelease = ({ set, dryRun }: HoldRelease): string =>
  dryRun ? `Dry run: would release ${set}. Nothing was changed.` : `Released ${set}.`;

export function formatReleaseEffects(release: HoldRelease, render: RenderAdvice): string[] {
  const { set, ends, expires, expiresInSecondVault = [], keptFor, secondAccountDays } = release;
  return [
    ...ends.map((text) => `  ends: ${text}`),
    ...(expires.length + expiresInSecondVault.length === 0 ? ['  No backup expires because of this.'] : []),
    ...formatExpiring(expires, ''),
    ...formatExpiring(expiresInSecondVault, ' from the second vault'),
    ...(keptFor.length === 0 ? [] : [`  ${set} is still kept: ${render(keptFor.join('; '))}`]),
    ...(secondAccountDays === undefined
      ? []
      : [`  The second account notifies its owner, and obeys after ${secondAccountDays} days.`]),
  ];
}

const formatExpiring = (ids: readonly string[], where: string): string[] =>
  ids.length === 0
    ? []
    : [`  The next retention then removes ${formatCount(ids.length, 'backup')}${where}: ${ids.join(', ')}`];
