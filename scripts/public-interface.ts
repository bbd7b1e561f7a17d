// Lists what users' programs can depend on, one item a line. `test/fixtures/released/*/interface.txt` records them.
import { join } from 'node:path';
import type { CloudAssembly } from 'aws-cdk-lib/cx-api';
import { API, SymbolFlags, type Type, type Symbol as TypeSymbol } from 'typescript/sync';
import type * as z from 'zod';

type Schema = z.core.JSONSchema.JSONSchema;

/** Each result type and the path of each field, such as `result DoctorResult.checks[].level`. */
export const listResultItems = (schemas: Readonly<Record<string, Schema>>): string[] =>
  Object.entries(schemas).flatMap(([name, schema]) => [`result ${name}`, ...listFields(`result ${name}`, schema)]);

function listFields(path: string, schema: unknown): string[] {
  if (typeof schema !== 'object' || schema === null) return [];
  const { allOf = [], anyOf = [], oneOf = [], properties = {}, items, additionalProperties } = schema as Schema;
  return [
    ...[...allOf, ...anyOf, ...oneOf].flatMap((variant) => listFields(path, variant)),
    ...[items, additionalProperties].flatMap((element) => listFields(`${path}[]`, element)),
    ...Object.entries(properties).flatMap(([key, field]) => [`${path}.${key}`, ...listFields(`${path}.${key}`, field)]),
  ];
}

/** The outputs of an example's stacks, such as `output on-aws Ledgerhold-acme BackupArn`. */
export const listOutputItems = (example: string, { stacks }: CloudAssembly): string[] =>
  stacks.flatMap(({ stackName, template }) =>
    Object.keys(template.Outputs ?? {}).map((id) => `output ${example} ${stackName} ${id}`),
  );

/** The exports of `ledgerhold/cdk` in the checkout `root`, with their members, such as `cdk Ledgerhold.grantRead`. */
export function listCdkItems(root: string): string[] {
  const api = new API({ cwd: root });
  try {
    const [project] = api.createSnapshot({ openProjects: [join(root, 'tsconfig.cdk.json')] }).getProjects();
    const file = project?.program.getSourceFile(join(root, 'lib/cdk.ts'));
    const module = file && project?.checker.getSymbolAtLocation(file);
    if (project === undefined || module === undefined) throw new Error(`${root} has no module lib/cdk.ts`);
    const { checker } = project;

    const listMembers = (type: Type | undefined): string[] => {
      if (type === undefined) return [];
      if (type.isUnionType()) return type.getTypes().flatMap(listMembers);
      return checker
        .getPropertiesOfType(type)
        .filter(isOwnPublicMember)
        .map(({ name }) => name);
    };
    return checker.getExportsOfModule(module).flatMap((exported) => {
      const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      const item = `cdk ${exported.name}`;
      const members = symbol.flags & SymbolFlags.Type ? listMembers(checker.getDeclaredTypeOfSymbol(symbol)) : [];
      const statics = symbol.flags & SymbolFlags.Value ? listMembers(checker.getTypeOfSymbol(symbol)) : [];
      return [item, ...[...members, ...statics].map((name) => `${item}.${name}`)];
    });
  } finally {
    api.close();
  }
}

/** Leaves out `#private` members, and those inherited from the CDK or JavaScript. */
const isOwnPublicMember = ({ name, declarations }: TypeSymbol): boolean =>
  /^[a-z]\w*$/i.test(name) && declarations.some(({ path }) => !path.includes('/node_modules/'));
