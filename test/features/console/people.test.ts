import { expect, test } from '@jest/globals';
import { ConsoleConfig } from '#config/sections/console.ts';
import { toPerson } from '#features/console/people.ts';

const ROLES = { viewers: ['auditors'], operators: ['admins'] };

test.each([
  ['groups', { groups: ['auditors', 'admins'] }, 'operator'],
  ['groups', { groups: 'auditors' }, 'viewer'],
  ['groups', { groups: 'not-admins' }, undefined],
  ['groups', { groups: { admins: false } }, undefined],
  ['groups', { roles: ['admins'] }, undefined],
  ['realm_access.roles', { realm_access: { roles: ['admins'] } }, 'operator'],
  ['email', { email: 'admins', email_verified: true }, 'operator'],
  ['email', { email: 'admins', email_verified: false }, undefined],
  ['email', { email: 'admins', email_verified: 'false' }, undefined],
  ['realm_access.roles', { realm_access: null }, undefined],
  ['https://example.test/roles', { 'https://example.test/roles': ['auditors'] }, 'viewer'],
])('a user whose sign-in token has the claim "%s" as in %j gets the web console role %s', (claim, claims, role) => {
  expect(toPerson({ sub: '1', ...claims }, { claim, ...ROLES }).role).toBe(role);
});

test.each([
  [{}, '1'],
  [{ name: 'On call', email: 'a@example.test' }, 'On call (a@example.test)'],
  [{ name: 7, email: 'boss@example.test', email_verified: false, preferred_username: 'intern' }, 'intern'],
  [{ name: 'a\n\u001b[2J\u202e`b`' }, 'a [2J b (1)'],
  [{ name: 'W'.repeat(5000) }, `${'W'.repeat(30)} (1)`],
])('the console shows a signed-in user’s name as one short line with the account id (case %#)', (claims, name) => {
  expect(toPerson({ sub: '1', ...claims }, { claim: 'groups', ...ROLES }).name).toBe(name);
});

test.each([
  [{ roles: ['admins'] }, /sent no claim groups.*: sub, roles$/],
  [{ groups: ['/admins', 'a\nb'] }, /has none of .*: \/admins, a b$/],
  [{ groups: [] }, /has none of/],
  [{ _claim_names: { groups: 'src1' } }, /too many groups/],
])('the log says why a person with the claims %j is refused', (claims, reason) => {
  expect(toPerson({ sub: '1', ...claims }, { claim: 'groups', ...ROLES }).whyRefused).toMatch(reason);
});

const OIDC = { issuer: 'https://login.example.test', clientId: 'ledgerhold' };

test.each([
  [{ url: 'http://tools.example.test' }, /https/],
  [{ url: 'tools.example.test' }, /web address/],
  [{ url: 'https://tools.example.test/?a=b' }, /remove the part/],
  [{ url: 'https://tools.example.test/a;b' }, /only letters/],
  [{ oidc: { ...OIDC, issuer: 'http://login.example.test' } }, /https/],
  [{ oidc: undefined }, /expected object/],
  [{ viewers: [], operators: [] }, /name viewers or operators/],
])('the console’s sign-in config rejects %j', (change, message) => {
  const config = { url: 'https://tools.example.test', oidc: OIDC, ...ROLES, ...change };
  expect(ConsoleConfig.safeParse(config).error?.issues[0]?.message).toMatch(message);
});
