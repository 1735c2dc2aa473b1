// reference.cc -- see reference.h. It is compiled for the CPU of this machine.
extern "C" {
#include "reference.h"
}

#include <hnswlib/hnswlib.h>

static hnswlib::L2Space space(DIMENSION);

struct reference {
    hnswlib::HierarchicalNSW<float> *graph;
    hnswlib::AlgorithmInterface<float> *index;
};

reference *reference_create(bool is_graph, uint32_t capacity)
{
    if (!is_graph) {
        return new reference{nullptr, new hnswlib::BruteforceSearch<float>(&space, capacity)};
    }
    auto *graph = new hnswlib::HierarchicalNSW<float>(&space, capacity, M, EF_CONSTRUCTION);
    return new reference{graph, graph};
}

void reference_destroy(reference *reference)
{
    delete reference->index;
    delete reference;
}

void reference_add(reference *reference, uint32_t doc, const float *vector)
{
    reference->index->addPoint(vector, doc);
}

void reference_find(reference *reference, const float *vector, uint32_t ef, uint32_t out[K])
{
    if (reference->graph != nullptr) {
        reference->graph->setEf(ef);
    }
    for (auto found = reference->index->searchKnn(vector, K); !found.empty(); found.pop()) {
        *out++ = found.top().second;
    }
}

float reference_distance(const float *a, const float *b)
{
    return space.get_dist_func()(a, b, space.get_dist_func_param());
}
