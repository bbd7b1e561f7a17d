import type { Sha256 } from '#core/names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { CLIENTS } from '../clients.ts';
import { type RuleSchedule, readRuleSchedule } from './schedule.ts';

/** A genesis, and the rules in it that headers show. */
export interface GenesisRules {
  readonly text: string;
  readonly schedule: RuleSchedule;
  /** Changes only with the schedule, so stored findings outlast other changes of the genesis. */
  readonly digest: Sha256;
}

/** Undefined if the text is not the genesis of a chain with QBFT, IBFT or Clique. */
export function readGenesisRules(clientName: string, text: string): GenesisRules | undefined {
  const client = CLIENTS.find((each) => each === clientName);
  const schedule = client && readRuleSchedule(client, tryParseJson(text));
  return schedule && { text, schedule, digest: sha256(Buffer.from(JSON.stringify(schedule))) };
}
