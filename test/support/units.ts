// Sizes and times with their values, which the variables and the chart must read alike.

export const SIZES = {
  0: 0,
  1000: 1000,
  '12B': 12,
  '2k': 2000,
  '2KB': 2000,
  '2Ki': 2048,
  '500M': 5e8,
  '64 MiB': 2 ** 26,
  '6Gi': 6 * 2 ** 30,
  '1.5GB': 1.5e9,
  '4.35k': 4350,
  '0.1Ki': 102,
  '2Ti': 2 ** 41,
  '010Mi': 10 * 2 ** 20,
};
export const TIMES = {
  0: 0,
  1000: 1000,
  '0s': 0,
  '500ms': 500,
  '4.35s': 4350,
  '5m': 300_000,
  '1h30m': 5_400_000,
  '1m5ms': 60_005,
  '7d': 604_800_000,
  '1.5d': 129_600_000,
  '08h': 28_800_000,
};
/** Less than one byte or millisecond would become 0, which keeps all. */
export const NO_SIZES = ['500m', '6gi', '1.5', '-1Gi', 'Gi', '6Gi ', '7d', '1e3', '0.5B'];
export const NO_TIMES = ['7D', '1M', '1.5', '-1s', 'd', '7 d', '6Gi', '1h30', '0.5ms'];
