#include "core/access/activity_history.hpp"

#include <algorithm>
#include <bit>
#include <numeric>
#include <utility>

namespace kahuna::access {

namespace {

using samples_by_interval = std::map<std::uint64_t, activity_sample>;

constexpr unsigned bucket_bits = 3;
constexpr std::size_t buckets_of_doubling = 1 << bucket_bits;
constexpr std::size_t latency_buckets = 200;  // up to two minutes

std::uint64_t middle_us_of(std::size_t bucket) {
  if (bucket < buckets_of_doubling) return std::max<std::uint64_t>(bucket, 1);
  const auto shift = bucket / buckets_of_doubling - 1;
  return ((2 * (buckets_of_doubling + bucket % buckets_of_doubling) + 1) << shift) / 2;
}

std::uint64_t percentile_us(const std::vector<std::uint64_t>& latencies, std::uint64_t percent) {
  const auto rank = (std::accumulate(latencies.begin(), latencies.end(), std::uint64_t{0}) * percent + 99) / 100;
  std::uint64_t seen = 0;
  for (std::size_t bucket = 0; rank != 0 && bucket < latencies.size(); ++bucket) {
    seen += latencies[bucket];
    if (seen >= rank) return middle_us_of(bucket);
  }
  return 0;
}

void add_share(activity_share& sum, const activity_share& more) {
  sum.counts += more.counts;
  sum.latencies.resize(std::max(sum.latencies.size(), more.latencies.size()));
  for (std::size_t bucket = 0; bucket < more.latencies.size(); ++bucket) sum.latencies[bucket] += more.latencies[bucket];
}

activity_sample sample_of(std::uint64_t interval, const std::map<std::uint64_t, activity_share>& shares) {
  activity_share sum;
  for (const auto& [process, share] : shares) add_share(sum, share);
  return {interval, sum.counts, percentile_us(sum.latencies, 50), percentile_us(sum.latencies, 99)};
}

void keep_greater(samples_by_interval& samples, const activity_sample& sample) {
  auto& known = samples[sample.interval];
  if (sample.counts.total() >= known.counts.total()) known = sample;
}

std::uint64_t hour_before(std::uint64_t end) { return end - std::min<std::uint64_t>(end, activity_intervals_max); }

activity_series series_of(const samples_by_interval& samples, std::uint64_t first, std::uint64_t end) {
  activity_series made{std::clamp(first, hour_before(end), end), end};
  for (auto at = samples.lower_bound(made.first); at != samples.end() && at->first < end; ++at)
    made.samples.push_back(at->second);
  return made;
}

}  // namespace

std::size_t latency_bucket(duration took) {
  const auto us = static_cast<std::uint64_t>(std::max(took, duration{}).count());
  if (us < buckets_of_doubling) return us;
  const auto shift = static_cast<std::size_t>(std::bit_width(us)) - 1 - bucket_bits;
  return std::min<std::size_t>(shift * buckets_of_doubling + (us >> shift), latency_buckets - 1);
}

activity_series join_series(const std::vector<activity_series>& all) {
  samples_by_interval samples;
  std::uint64_t first = UINT64_MAX, end = 0;
  for (const auto& series : all) {
    if (series.end == 0) continue;
    first = std::min(first, series.first);
    end = std::max(end, series.end);
    for (const auto& sample : series.samples) keep_greater(samples, sample);
  }
  return series_of(samples, first, end);
}

void activity_history::count(const operation_counts& counts, std::optional<duration> took) {
  uncounted_.counts += counts;
  if (!took) return;
  const auto bucket = latency_bucket(*took);
  if (bucket >= uncounted_.latencies.size()) uncounted_.latencies.resize(bucket + 1);
  ++uncounted_.latencies[bucket];
}

void activity_history::advance(std::uint64_t now_ms) {
  now_ms_ = std::max(now_ms_, now_ms);
  first_ = std::min(first_, present());
  if (uncounted_.counts.total() != 0) {
    const auto process = uncounted_.process;
    add_share(shares_[present()].try_emplace(process, activity_share{process, present()}).first->second, uncounted_);
    changed_.insert(present());
    uncounted_.counts = {};
    uncounted_.latencies.clear();
  }
  for (auto oldest = shares_.begin(); oldest != shares_.end() && oldest->first + open_intervals <= present();) {
    keep_greater(samples_, sample_of(oldest->first, oldest->second));
    changed_.erase(oldest->first);
    oldest = shares_.erase(oldest);
  }
  samples_.erase(samples_.begin(), samples_.lower_bound(hour_before(present() - std::min<std::uint64_t>(present(), 1))));
}

std::vector<activity_share> activity_history::take_changed() {
  auto shares = own_shares();
  std::erase_if(shares, [&](const auto& share) { return !changed_.contains(share.interval); });
  changed_.clear();
  return shares;
}

std::vector<activity_share> activity_history::own_shares() const {
  std::vector<activity_share> own;
  for (const auto& [interval, shares] : shares_)
    if (const auto found = shares.find(uncounted_.process); found != shares.end()) own.push_back(found->second);
  return own;
}

void activity_history::on_share(activity_share share) {
  // The sender's clock may be a little ahead.
  const bool is_open = share.interval <= present() + 1 && share.interval + open_intervals > present();
  if (now_ms_ == 0 || !is_open || share.latencies.size() > latency_buckets) return;
  auto& shares = shares_[share.interval];
  if (shares.size() >= shares_max && !shares.contains(share.process)) return;
  auto& known = shares[share.process];
  if (share.counts.total() >= known.counts.total()) known = std::move(share);
}

void activity_history::on_series(const activity_series& series) {
  if (series.end == 0) return;
  first_ = std::min(first_, series.first);
  // A node that has just started gets the series before it knows the cluster's time.
  const auto end = now_ms_ == 0 ? series.end : present() + 1;
  for (const auto& sample : series.samples)
    if (sample.interval >= hour_before(end - 1) && sample.interval < end) keep_greater(samples_, sample);
  while (samples_.size() > activity_intervals_max + open_intervals) samples_.erase(samples_.begin());
}

activity_series activity_history::series() const {
  auto samples = samples_;
  for (const auto& [interval, shares] : shares_) keep_greater(samples, sample_of(interval, shares));
  return series_of(samples, first_, (now_ms_ - std::min(now_ms_, settling_ms)) / activity_interval_ms);
}

}  // namespace kahuna::access
