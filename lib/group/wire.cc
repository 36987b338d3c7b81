#include "group/wire.h"

template std::string fettle::encode(const fettle::wire::Frame&);
template fettle::Result<fettle::wire::Frame> fettle::decode<fettle::wire::Frame>(std::string_view);
