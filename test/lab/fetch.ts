// Downloads programs for the lab's scripts, from the same sources as the tests' other tools.
//   node fetch.ts DIRECTORY                    kubectl and Helm
//   node fetch.ts DIRECTORY PACKAGE VERSION    a package of conda-forge, whose programs are then in DIRECTORY/bin
import { installConda } from '../../scripts/tools/conda.ts';
import { npmLayer } from '../../scripts/tools/programs.ts';

const [directory, name, version] = process.argv.slice(2);
if (name === undefined) await npmLayer.fetch(directory);
else await installConda(name, version, directory);
