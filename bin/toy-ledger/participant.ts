import { createHmac } from 'node:crypto';
import { createDemoParticipant, type DemoParticipant } from '#cli/demo/network/participant.ts';

export const readSecret = (): string => process.env['SECRET'] ?? '';

export const deriveBytes = (purpose: string): Buffer => createHmac('sha512', readSecret()).update(purpose).digest();

/** The same in each function, so that the databases and the API agree on who the validator is. */
export const deriveParticipant = (): DemoParticipant => createDemoParticipant('toy-validator', deriveBytes);
