// `npm test` runs the service with the seeds from 1 to this one, which give every size of cluster. `npm run mutants` shows what they find.
export const SERVICE_SEEDS = 9;
