import type { Command } from 'commander';
import type { HandlerFactory } from '../../command.ts';
import { checkVerb } from './check.ts';
import { recordsVerb } from './records.ts';
import { replicaVerb } from './replica.ts';
import { restoreVerb } from './restore.ts';
import { setupVerb } from './setup.ts';
import { shipVerb } from './ship.ts';
import { snapshotVerb } from './snapshot.ts';
import { statusVerb } from './status.ts';

/** In the order in which a new user needs them. */
const VERBS = {
  replica: replicaVerb,
  setup: setupVerb,
  check: checkVerb,
  snapshot: snapshotVerb,
  status: statusVerb,
  ship: shipVerb,
  restore: restoreVerb,
  records: recordsVerb,
};

export function define(command: Command, act: HandlerFactory): void {
  for (const [name, verb] of Object.entries(VERBS)) verb(command.command(name), act);
}
