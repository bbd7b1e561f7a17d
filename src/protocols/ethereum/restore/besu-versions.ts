import { isOlderVersion } from '#core/parsing/versions.ts';
import { getLowercasedGenesisConfig } from './rules.ts';

/** From this version on, every command of Besu refuses a chain that still seals with Clique. */
const FIRST_BESU_WITHOUT_CLIQUE = '26.4.0';

/** Earlier versions read a transition by time only when they validate a block, and not when they make one. */
export const FIRST_BESU_WITH_TIMED_TRANSITIONS = '26.4.0';

/** Only this release requires withdrawals in the Shanghai blocks of QBFT and IBFT 2.0, which earlier ones left out. */
const BESU_THAT_NEEDS_WITHDRAWALS = '26.1.0';

export function sealsWithClique(genesis: unknown): boolean {
  const rules = getLowercasedGenesisConfig(genesis);
  return 'clique' in rules && !('terminaltotaldifficulty' in rules);
}

/** The warning for `doctor` and a restore plan. `version` is undefined if the program is not installed here. */
export function describeBesuIncompatibility(
  genesis: unknown,
  { binary, version }: { readonly binary: string; readonly version: string | undefined },
): string | undefined {
  const rules = getLowercasedGenesisConfig(genesis);
  const isBftWithShanghai = ('qbft' in rules || 'ibft2' in rules) && 'shanghaitime' in rules;
  if (isBftWithShanghai && version === BESU_THAT_NEEDS_WITHDRAWALS)
    return `${binary} is Besu ${version}, which refuses the Shanghai blocks of earlier versions; use 26.2.0 or later.`;

  if (!sealsWithClique(genesis)) return undefined;
  if (version !== undefined && isOlderVersion(version, FIRST_BESU_WITHOUT_CLIQUE)) return undefined;

  const subject = version === undefined ? 'Current versions of Besu' : `${binary} is Besu ${version}, which`;
  return `${subject} cannot import a Clique chain; use a Besu before ${FIRST_BESU_WITHOUT_CLIQUE}.`;
}
