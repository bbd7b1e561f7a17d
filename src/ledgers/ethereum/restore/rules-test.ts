import type { ChainManifest } from '#core/chain/chain.ts';
import {
  describeRuleChange,
  getTestedVersion,
  importsFromBlockZero,
  toTestedRulesStep,
} from '#core/chain/rule-change.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import type { Vault } from '#core/vault.ts';
import { type DrillStep, getOverallOutcome } from '#features/restore/shared/drill-steps.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { readGenesisCheck } from '#vault/chain/genesis-checks.ts';
import { findNewestRuleChange } from '#vault/chain/rule-changes.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { findNewestPassedDrill, readNewestDrillIfTrusted } from '#vault/sets/drills.ts';
import type { StateSource } from './state-source.ts';

/** How a restore test treats a genesis that has changed the rules of past blocks. */
export interface RulesTest {
  /** The test takes a member's path: it has neither stored state nor the backups' findings in the headers. */
  readonly isAsMember: boolean;
  /** The step that the test's record needs after these, if any. */
  listClosingSteps(steps: readonly DrillStep[]): DrillStep[];
}

interface RulesTestOptions {
  readonly vault: Vault;
  readonly publicKeys: readonly string[];
  readonly states?: StateSource;
  /** A person has asked for a test from block 0. */
  readonly fromBlock0?: boolean | undefined;
  /** The test is a scheduled one. */
  readonly isFresh?: boolean | undefined;
  readonly maxSeconds?: number | undefined;
  readonly places: { readonly storedGenesis?: string | undefined };
  readonly report?: BaseContext['report'];
}

/** The limit of a scheduled test that has none of its own. It keeps a daily test from running into the next. */
const DEFAULT_MAX_SECONDS = 12 * 3600;

/** The machine may be slower than the one that has built the state, and a change of version repeats some work. */
const SAFETY_FACTOR = 2;

export async function planRulesTest(manifest: ChainManifest, options: RulesTestOptions): Promise<RulesTest> {
  const { vault, publicKeys, fromBlock0 = false, places } = options;
  const { node } = manifest;

  const trust = await resolveTrustedKeys(vault, publicKeys);
  const change = await findNewestRuleChange(vault, node, await readGenesisCheck(vault, node, trust));
  if (change === undefined) return { isAsMember: fromBlock0, listClosingSteps: () => [] };

  const tested = getTestedVersion(await findNewestPassedDrill(vault, node, trust));
  const canProve = places.storedGenesis !== undefined && manifest.sealedAt >= change.storedAt;
  const isDue = canProve && tested < change.version;

  // If a test from block 0 cannot finish, every other test still keeps the stored state current.
  const wasUnfinished = isDue && (await readNewestDrillIfTrusted(vault, node, trust))?.outcome === 'unknown';
  const obstacle = isDue ? explainUsingState(manifest, options, wasUnfinished) : undefined;
  const isAsMember = fromBlock0 || (isDue && obstacle === undefined);

  if (isDue && !isAsMember) {
    const remedy = `Run \`ledgerhold restore test --node ${node} --from-block-0\``;
    options.report?.({ type: 'warning', message: `${describeRuleChange(change)}, but ${obstacle}. ${remedy}` });
  }

  return {
    isAsMember,
    listClosingSteps(steps) {
      if (getOverallOutcome(steps) !== 'passed') return [];

      const hasProven = canProve && isAsMember && importsFromBlockZero(steps);
      return [toTestedRulesStep(change, hasProven ? change.version : tested)];
    },
  };
}

/** Why a test that nobody has asked to begin at block 0 does not. Undefined if it does. */
function explainUsingState(
  { head }: ChainManifest,
  { states, isFresh = false, maxSeconds = DEFAULT_MAX_SECONDS }: RulesTestOptions,
  wasUnfinished: boolean,
): string | undefined {
  const state = states?.found[0]?.state;
  if (state === undefined) return undefined;
  if (!isFresh || wasUnfinished) return 'this test starts from stored state';

  const blocks = (head?.number ?? 0) + 1;
  const seconds = Math.ceil((blocks * state.importMilliseconds) / (state.head.number + 1) / 1000);
  if (seconds * SAFETY_FACTOR <= maxSeconds) return undefined;
  return `an import from block 0 takes about ${formatSeconds(seconds)}, too long for a scheduled test`;
}
