// Runs before npm installs the package, in any version of Node.js.
const needed = require('../package.json').engines.node.replace('>=', '');

if (process.versions.node.localeCompare(needed, 'en', { numeric: true }) < 0) {
  process.stderr.write(`ledgerhold needs Node.js ${needed} or later; this is ${process.versions.node}.\n`);
  process.stderr.write('  Update Node.js, or use the archive for Linux, which includes it.\n');
  process.exit(2);
}
