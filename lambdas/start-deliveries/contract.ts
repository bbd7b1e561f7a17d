import * as z from 'zod';
import { ExecutionNameTaken, StepFunctionsRefused, StepFunctionsUnavailable } from '#core/aws/executions.ts';
import { MemberId } from '#core/members/members.ts';
import { MEMBERS_PER_PAGE } from '#core/members/pages.ts';
import { defineStep } from '#core/step.ts';

/** Starts an execution for each member of a page, unless one is running. */
export const startDeliveries = defineStep({
  name: 'start-deliveries',
  env: ['MEMBER_MACHINE'],
  input: z.strictObject({ page: z.array(MemberId).min(1).max(MEMBERS_PER_PAGE) }),
  output: z.strictObject({ started: z.int().min(0) }),
  errors: [ExecutionNameTaken, StepFunctionsRefused, StepFunctionsUnavailable],
});
