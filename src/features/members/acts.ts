// LEGACY: only the demo imports this file.
export { membersAdd, membersResume } from '../../cli/commands/members/members.ts';
