import { formatCount } from '../../../core/format-count.ts';
import type { HoldJson, HoldRelease } from '../../../features/serve/hold.ts';
import type { Json } from '../../../features/shared/json.ts';
import type { RenderAdvice } from '../advice.ts';

export function formatHold({ set, dryRun, until, isExpired }: Json<typeof HoldJson>, render: RenderAdvice): string[] {
  const end = until ?? render(`\`ledgerhold hold --release ${set}\``);
  return [
    dryRun ? `Dry run: would hold ${set} until ${end}. Nothing was changed.` : `${set} is on hold until ${end}.`,
    ...(isExpired
      ? ['It has expired in the vault, so the hold protects only a copy that the second vault still has.']
      : []),
  ];
}

export const formatRelease = ({ set, dryRun }: HoldRelease): string =>
  dryRun ? `Dry run: would release ${set}. Nothing was changed.` : `Released ${set}.`;

export function formatReleaseEffects(release: HoldRelease, render: RenderAdvice): string[] {
  const { set, ends, expires, keptFor, secondAccountDays } = release;
  return [
    ...ends.map((text) => `  ends: ${text}`),
    expires.length === 0
      ? '  No backup expires because of this.'
      : `  The next retention then removes ${formatCount(expires.length, 'backup')}: ${expires.join(', ')}`,
    ...(keptFor.length === 0 ? [] : [`  ${set} is still kept: ${render(keptFor.join('; '))}`]),
    ...(secondAccountDays === undefined
      ? []
      : [`  The second account notifies its owner, and obeys after ${secondAccountDays} days.`]),
  ];
}
