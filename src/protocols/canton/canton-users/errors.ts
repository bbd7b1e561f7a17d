import { defineError } from '#core/errors.ts';

export const LedgerApiRefused = defineError('LedgerApiRefused', 'usage', (where: string, status: number) => [
  `${where} answers ${status}: ${status === 401 ? 'the login is missing or not accepted' : 'this user may not do that'}`,
  'Check `auth`: audience and scope must be those of the participant, and the user needs the right ParticipantAdmin.',
]);

export const NotLedgerApi = defineError('NotLedgerApi', 'violation', (where: string, what: string) => [
  `${where} is not the JSON Ledger API of a participant: ${what}`,
  'Check `ledgerApi`: it is the port of `http-ledger-api` in the participant’s configuration.',
]);

export const LedgerApiFailed = defineError('LedgerApiFailed', 'external', (where: string, why: string) => [
  `${where} failed: ${why}`,
  'Look up the code in Canton’s manual, and look at the participant’s log. Then run again: completed work is kept.',
]);

export const UsersDamaged = defineError('UsersDamaged', 'violation', (what: string) => [
  `the backed-up users cannot be read: ${what}`,
  'Take them from another backup: --set.',
]);

export const OtherParticipant = defineError('OtherParticipant', 'refused', (running: string, captured: string) => [
  `the running participant is ${running}, and the backed-up users are those of ${captured}`,
  'Check `ledgerApi`. For a new participant that has imported an export, give --export FOLDER.',
]);

export const NotImported = defineError('NotImported', 'refused', (running: string) => [
  `the running participant ${running} hosts no party of this export`,
  'Check `ledgerApi`, and run the script of `ledgerhold canton prepare-import` first.',
]);
