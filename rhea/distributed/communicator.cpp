#include "rhea/distributed/communicator.h"

#include "rhea/core/log.h"
#include "rhea/distributed/torch_error.h"

#include <torch/csrc/distributed/c10d/Backend.hpp>

#include <exception>
#include <thread>
#include <utility>

namespace rhea {
namespace {

// Aborting one NCCL communicator may wait for the kernels of another, and Gloo's destructor for a lost rank's message.
void abort_in_background(c10::intrusive_ptr<c10d::Backend> backend) {
  std::thread([aborted = std::move(backend)] {
    try {
      aborted->abort();
    } catch (const std::exception& error) {
      log_warning("cannot abort a communicator: {}", reason_of(error));
    }
  }).detach();
}

}  // namespace

Communicator::Communicator(c10::intrusive_ptr<c10d::Backend> backend, std::shared_ptr<PeerWatch> watch)
    : backend_(std::move(backend)),
      watch_(std::move(watch)),
      on_loss_(std::make_unique<PeerWatch::Interrupt>(*watch_, [this] { abort_in_background(backend_); })) {}

Communicator::~Communicator() {
  on_loss_.reset();
  if (std::uncaught_exceptions() > 0 || watch_->lost(std::chrono::seconds(0))) {
    abort_in_background(std::move(backend_));  // the other ranks may never finish their work
    return;
  }
  try {
    backend_->shutdown();
  } catch (const std::exception& error) {
    log_warning("cannot shut down a communicator: {}", reason_of(error));
  }
}

}  // namespace rhea
