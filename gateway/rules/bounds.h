// The gateway's bounds and times that no key changes. docs/guide/gateway.md lists them for users.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "core/model/time.h"

namespace fettle::gateway {

inline constexpr std::size_t kKiB = 1024;
inline constexpr std::size_t kMiB = kKiB * kKiB;

/// Times are checked this often; those of a request without trouble at one tick in kCalmTicks.
inline constexpr core::Duration kTick = std::chrono::milliseconds(100);
inline constexpr std::size_t kCalmTicks = 600;
/// So many requests of a silent, slow or stalled server are checked at one tick.
inline constexpr std::size_t kStrandedInOneTick = 128;
/// After it has read, hashed or copied so much of kept bodies, a service lets the loop go round.
inline constexpr std::size_t kBodyBytesInOneTurn = 4 * kMiB;

// Clients.
inline constexpr std::size_t kClientsMax = 20'000;  // connections; fewer if descriptors are short
inline constexpr std::size_t kHeadBytesMax = 64 * kKiB;  // of a request or a response
inline constexpr std::size_t kHeadersMax = 200;
inline constexpr core::Duration kHeadWithin = std::chrono::seconds(10);
inline constexpr std::uint64_t kUploadBytesMax = 1024 * kMiB;
inline constexpr core::Duration kUploadWithin = std::chrono::minutes(10);
/// A client that sends nothing of its body, or reads nothing of its response, for so long is
/// dropped.
inline constexpr core::Duration kClientStallMax = std::chrono::seconds(60);
/// Longer than the 60 s after which nginx and others close an idle connection themselves.
inline constexpr core::Duration kClientIdleMax = std::chrono::seconds(120);
/// Above so many unwritten bytes, nothing more is read from the other side.
inline constexpr std::size_t kBacklogBytes = 64 * kKiB;
inline constexpr core::Duration kRequestWithin = std::chrono::hours(4);

// What is kept for a second attempt. kept.h has the budget for all of it.
inline constexpr std::size_t kBodyBytesMax = 128 * kMiB;    // that is ever kept
inline constexpr std::size_t kAlwaysKeptBytes = 16 * kKiB;  // of a body, also when memory is short
inline constexpr std::size_t kEventBytesMax = 8 * kMiB;
inline constexpr std::size_t kHeldBytesMax = 64 * kKiB;  // of an error, or of opening events
inline constexpr std::size_t kGatheredBytesMax = kMiB;   // of a response that is no stream
inline constexpr std::size_t kStoredIdsMax = 100'000;
inline constexpr std::size_t kAcceptedKeysMax = 1024;
inline constexpr std::size_t kKeyChecksMax = 1'000;  // that run at once, for each service

// Servers.
inline constexpr std::size_t kServicesMax = 1'000;
inline constexpr std::size_t kServersMax = 10'000;  // of a service
inline constexpr core::Duration kConnectWithin = std::chrono::seconds(2);
/// Shorter than the 5 s after which uvicorn and llama.cpp close an idle connection.
inline constexpr core::Duration kServerIdleMax = std::chrono::seconds(2);
/// A reused connection that ends this soon may have been closed for being idle.
inline constexpr core::Duration kClosedIdleWithin = std::chrono::seconds(1);
inline constexpr core::Duration kCheckWithin = std::chrono::seconds(2);
inline constexpr core::Duration kCheckGap = std::chrono::milliseconds(250);
/// A check that takes longer has waited for something.
inline constexpr core::Duration kQuickCheck = std::chrono::milliseconds(500);
/// A request that only queues behind a silence of this length goes to a peer with a free slot.
inline constexpr core::Duration kSilentAfter = std::chrono::seconds(3);
/// A model counts as loaded for so long after its use. Ollama unloads it after 5 minutes.
inline constexpr core::Duration kModelStaysFor = std::chrono::minutes(4);
/// A 429 or 503 marks its server as full for so long.
inline constexpr core::Duration kFullFor = std::chrono::seconds(1);

// Routing.
inline constexpr std::size_t kPrefixesMax = 100'000;  // hashes, for each service
inline constexpr core::Duration kPrefixKeptFor = std::chrono::hours(1);
/// After this time without a sample, a server is taken to be as fast as its peers.
inline constexpr core::Duration kSpeedKnownFor = std::chrono::minutes(3);
/// A request that gets 404 for its model tries so many servers.
inline constexpr std::size_t kAskedForModelMax = 16;

// Rescue.
inline constexpr std::uint32_t kAttemptsMax = 3;
/// A slow server's stream waits so long for its second attempt, which then yields.
inline constexpr core::Duration kPausedAtMost = std::chrono::seconds(20);
/// A second attempt that yields its slot counts here instead.
inline constexpr std::uint32_t kYieldsMax = 2;
inline constexpr std::uint32_t kDeathsMax = 2;
inline constexpr core::Duration kErrorHeldFor = std::chrono::seconds(2);
/// A web server whose engine has died may pass its checks for so long.
inline constexpr core::Duration kExitsWithin = std::chrono::seconds(10);
/// At a stalled server, a request gets a second attempt after this silence.
inline constexpr core::Duration kSilentFor = std::chrono::milliseconds(500);
/// A request that arrived so near the time when a web server stopped may be the cause. It gets no
/// second attempt for so long.
inline constexpr core::Duration kBlocksWithin = std::chrono::seconds(2);
inline constexpr core::Duration kBlockerWaitsFor = std::chrono::seconds(10);
/// If it has a picture or a video, all work that would begin anew waits for so long.
inline constexpr core::Duration kPreparingMayTake = std::chrono::seconds(30);
/// At any other stall, a stream that would repeat its reasoning or has a picture waits for so long,
/// since a long step of a healthy engine can look like one.
inline constexpr core::Duration kLongStepMayTake = std::chrono::seconds(6);
/// A server is checked when all its requests have been silent for this long, and then as often.
inline constexpr core::Duration kCheckedAfter = std::chrono::seconds(1);
/// So many rescued requests may be without a token at one server; of suspects at the last server,
/// one. That doubles while a request waits, since a response that is no stream shows no token.
inline constexpr std::size_t kRescuesAtOnce = 8;
inline constexpr core::Duration kRescuesDoubleEvery = std::chrono::milliseconds(250);
/// With no server left, a request waits at most this long for a repair, unless `wait` is longer.
inline constexpr core::Duration kRepairAwaitedMax = std::chrono::minutes(15);
/// A rescued request waits for its turn at least this long, even if the key `wait` is shorter.
inline constexpr core::Duration kTurnWithin = std::chrono::seconds(30);
inline constexpr core::Duration kRefusedFor = std::chrono::minutes(10);
inline constexpr std::size_t kSuspectsKeptMax = 10'000;
/// So many held requests may be without a token at a server that does not batch, or twice its
/// slots. llama.cpp has a thread for each, and serves a fifth as fast with a thousand of them.
inline constexpr std::size_t kHeldAtOnce = 16;
/// That doubles while the server shows no work, since a response that is no stream shows no token.
inline constexpr core::Duration kHeldDoubleEvery = std::chrono::milliseconds(500);
/// New requests wait behind the backlog of a fault until so long after that last found no room.
inline constexpr core::Duration kBacklogLastsFor = std::chrono::seconds(10);
/// A held request that is turned down so often, each time after the server has completed another
/// one, is refused for a reason of its own, such as its key's rate limit.
inline constexpr std::uint32_t kRefusalsMax = 5;
/// Between ticks, the walk along the queue ends after so many requests that cannot start.
inline constexpr std::size_t kPassedOverMax = 16;
/// A stream that waits for a server gets a comment this often, so that no proxy closes it.
inline constexpr core::Duration kCommentEvery = std::chrono::seconds(10);
/// With `keep_alive`, so does one that has not begun, shortly before the 60 s that nginx waits.
inline constexpr core::Duration kKeptAliveAfter = std::chrono::seconds(50);

/// A begun stream that cannot move is ended after this silence at a stalled server.
inline constexpr core::Duration kStalledAtMost = std::chrono::seconds(30);

// Held events.
inline constexpr core::Duration kHeldAtMost = std::chrono::seconds(60);
/// While events are held, the client gets one that says nothing this often.
inline constexpr core::Duration kSignOfLifeEvery = std::chrono::seconds(2);
inline constexpr core::Duration kOpensWithin = std::chrono::milliseconds(500);
/// A token without a letter or digit waits so long for the next one, and a run of them longer.
inline constexpr core::Duration kSymbolHeldFor = std::chrono::milliseconds(200);
inline constexpr core::Duration kRunGapMax = std::chrono::seconds(2);
inline constexpr core::Duration kOpinionStartsWithin = std::chrono::seconds(5);
/// So many runs at once, among so many requests of a server, are hardly chance.
inline constexpr std::size_t kSuspiciousRuns = 3;
inline constexpr std::size_t kSearchedForRuns = 32;
/// For a response that is no stream, a peer that has taken over other requests has so many times as
/// long.
inline constexpr int kPeerMayBeSlower = 3;
/// A peer refutes a run with so many other tokens.
inline constexpr std::int64_t kOpinionTokens = 16;

/// keepalived needs two failed checks, and its peer the greater part of a second. A client repeats
/// its first packet after 1, 3 and 7 s.
inline constexpr core::Duration kAddressMovesWithin = std::chrono::seconds(6);

/// After SIGTERM.
inline constexpr core::Duration kFinishWithin = std::chrono::seconds(30);

/// The end of a process so soon after the proof of its hang is no second death.
inline constexpr core::Duration kHungKilledWithin = std::chrono::minutes(1);
/// No new hang can be proven so soon after the last.
inline constexpr core::Duration kSameHangWithin = std::chrono::seconds(10);

}  // namespace fettle::gateway
