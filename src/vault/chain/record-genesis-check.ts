import { isSameJson } from '#core/canonical.ts';
import type { ChainManifest } from '#core/chain/chain.ts';
import type { GenesisCheck } from '#core/chain/genesis-check.ts';
import { ignoreViolation } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import type { GenesisRules } from '#protocols/ethereum/genesis/rules.ts';
import { assessGenesis, toPartialVerdict } from '#protocols/ethereum/genesis/verdict.ts';
import { getGenesisChecksPrefix } from '../layout/layout.ts';
import { appendRecord, toLog } from '../logs/numbered.ts';
import type { SigningPorts } from '../logs/trust.ts';
import { readGenesisCheck } from './genesis-checks.ts';
import { type ObservedChain, putHeaderFindings, readHeaderFindings, scanHeaders } from './header-findings.ts';
import { getCanonicalRecords, readHistory } from './history.ts';

type Result = Pick<GenesisCheck, 'rules' | 'verdict' | 'findings'>;

/**
 * Compares the genesis with the headers up to a stored manifest, and records the result if it has changed. Stored files
 * are read only after a change of the rules, or if they were never checked; the next backup continues that.
 */
export async function recordGenesisCheck(
  { node, seq, head, signer }: ChainManifest,
  rules: GenesisRules,
  ports: SigningPorts,
  hasTime: () => boolean,
): Promise<void> {
  if (head === null) return;
  const { vault, clock } = ports;

  const recorded = await readGenesisCheck(vault, node, { publicKeys: [signer] });
  const result = await checkHistory({ vault, node, rules }, head, recorded, hasTime);
  if (recorded !== undefined && isSameJson(omitCursor(recorded), omitCursor(result))) return;

  const format = 'ledgerhold/chain-genesis-check/1';
  const record = { format, node, seq, checkedAt: toInstant(clock.now()), ...result, signer };
  await appendRecord(vault, toLog(getGenesisChecksPrefix(node)), () => record, ports.signer);
}

async function checkHistory(
  chain: ObservedChain,
  head: NonNullable<ChainManifest['head']>,
  recorded: GenesisCheck | undefined,
  hasTime: () => boolean,
): Promise<Result> {
  const { digest } = chain.rules;
  let findings = await readHeaderFindings(chain, head.hash);

  if (findings === undefined) {
    // Damage to an old file must not stop new backups.
    const history = await readHistory(chain.vault, chain.node).catch(ignoreViolation);
    const scanned = await scanHeaders(chain, getCanonicalRecords(history ?? { entries: [] }), {
      hasTime,
      onFile: ({ end }, found) => putHeaderFindings(chain, end.hash, found),
    });
    if (scanned.findings === undefined || scanned.next <= head.number)
      return { rules: digest, verdict: toPartialVerdict(scanned.next) };
    findings = scanned.findings;
  }
  return { rules: digest, verdict: assessGenesis(chain.rules, findings, recorded).verdict, findings };
}

/** The cursor moves with every block. */
function omitCursor({ rules, verdict, findings }: Result): object {
  if (findings === undefined) return { rules, verdict };

  const { cursor: _, ...found } = findings;
  return { rules, verdict, found };
}
