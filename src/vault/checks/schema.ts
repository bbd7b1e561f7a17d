import { type CheckFinding, toOkFinding, toSkippedFinding } from '#core/checks/results.ts';
import { findArchivedNode } from '#core/sets/archive.ts';
import {
  findUnmadeChecks,
  isNewerThanKnown,
  listSchemaReads,
  parseSchemaNotes,
  SCHEMA_NOTE,
} from '#protocols/canton/schema.ts';
import { COMMITMENTS_CHECK, NEWEST_KNOWN, SCHEMA_ROLES } from '#protocols/canton/schema-reads.ts';
import type { VaultCheck } from './inspect.ts';
import type { ComponentNotes } from './ports.ts';

/** Says which checks are not made because Canton's tables have changed: in the database, or else in its newest backup. */
export const schemaCheck: VaultCheck = {
  id: 'schema',
  title: 'Canton’s schema',
  needs: 'vault',
  appliesTo: ({ kind }) => kind === 'sets',
  run: async (node, inspector) => {
    const { components = [], facts = {} } = (await inspector.readBackups(node)).newest?.set?.manifest ?? {};
    // The node in RDS reports for its archive.
    if (findArchivedNode({ facts }) !== undefined) return [];
    const getNotes = (component: string) =>
      Object.fromEntries(Object.values(SCHEMA_NOTE).map((name) => [name, facts[`${component}.${name}`]]));
    const noted = components
      .filter(({ role }) => SCHEMA_ROLES.includes(role))
      .map(({ component, role }) => [component, { role, notes: getNotes(component) }] as const);
    const current = new Map([...noted, ...((await node.readNotes?.()) ?? [])]);
    const findings = [...current].flatMap(([component, found]) => toFindings(`${node.name}/${component}`, found));
    return [...listNewerSchemas(node.name, current), ...findings, ...((await node.listUnread?.('notes')) ?? [])];
  },
};

const REMEDY = 'Backups continue. Upgrade Ledgerhold when a release supports this version of Canton.';

/** One warning for all of a node's databases. */
function listNewerSchemas(node: string, databases: ReadonlyMap<string, ComponentNotes>): CheckFinding[] {
  const newer = [...databases.values()]
    .map(({ role, notes }) => ({ role, schema: parseSchemaNotes(notes) }))
    .filter(({ schema }) => isNewerThanKnown(schema.version));
  if (newer.length === 0) return [];

  const reads = newer.flatMap(({ role, schema }) => {
    const unmade = findUnmadeChecks(schema, role);
    return listSchemaReads(schema.version).filter(({ roles, check }) => roles.includes(role) && !unmade.has(check));
  });
  const versions = [...new Set(newer.map(({ schema }) => schema.version))].join(' and ');
  const checks = [...new Set(reads.map(({ check }) => check))].join(', ');
  const text = `${node}: its schema ${versions} is newer than this release knows (${NEWEST_KNOWN.major}.x, of Canton ${NEWEST_KNOWN.canton}), so these checks may miss a problem: ${checks}`;
  return [toSkippedFinding('SCHEMA_UNSUPPORTED', text, REMEDY)];
}

function toFindings(id: string, { role, notes }: ComponentNotes): CheckFinding[] {
  const unread = notes[SCHEMA_NOTE.unread];
  if (unread !== undefined) {
    const remedy = 'Give the probe the node’s own user, or one with `pg_read_all_data`.';
    return [
      toSkippedFinding(
        'SCHEMA_UNREAD',
        `${id}: its keys, packages, pruning and schema are not checked: ${unread}`,
        remedy,
      ),
    ];
  }
  const schema = parseSchemaNotes(notes);
  const { version } = schema;
  const unmade = findUnmadeChecks(schema, role);
  const problems = [...unmade]
    // Their own check reports this.
    .filter(([check]) => check !== COMMITMENTS_CHECK)
    .map(([check, lacking]) => `${check} (the database has no ${lacking.join(', ')})`);
  if (problems.length > 0)
    return [toSkippedFinding('SCHEMA_UNSUPPORTED', `${id}: these checks are not made: ${problems.join('; ')}`, REMEDY)];
  return version === undefined || isNewerThanKnown(version) ? [] : [toOkFinding(`${id}: schema ${version}`)];
}
