import { type Command } from 'commander';
import type { HandlerFactory } from '../../command.ts';
import { defineApply } from './apply.ts';
import { defineApprove } from './approve.ts';
import { defineAwaitDedup } from './await-dedup.ts';
import { defineCheck } from './check.ts';
import { defineFailover } from './failover.ts';
import { defineOnly } from './only.ts';
import { definePlan } from './plan.ts';
import { defineRemove } from './remove.ts';
import { defineResume } from './resume.ts';
import { defineUsers } from './users.ts';

export function define(command: Command, act: HandlerFactory): void {
  defineOnly(command, act);
  definePlan(command, act);
  defineApply(command, act);
  defineApprove(command, act);
  defineCheck(command, act);
  defineResume(command, act);
  defineFailover(command, act);
  defineUsers(command, act);
  defineAwaitDedup(command, act);
  defineRemove(command, act);
}
